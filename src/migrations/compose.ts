import type { ToolProject } from './tool.js';

/** MariaDB or MySQL, as the images in Compose files have it; null where they have neither, or both. */
export function composedDatabase({ workspace }: ToolProject): 'mysql' | 'mariadb' | null {
  const files = workspace.files().filter((file) => /(?:^|\/)(?:docker-)?compose[\w.-]*\.ya?ml$/.test(file));
  const images = new Set(
    files.flatMap((file) =>
      [...(workspace.read(file) ?? '').matchAll(/\bimage\s*:\s*['"]?(?:[\w.-]+\/)*(mariadb|mysql)\b/g)].map(
        ([, image]) => image,
      ),
    ),
  );
  const [image, other] = images;
  return other !== undefined || image === undefined ? null : image === 'mariadb' ? 'mariadb' : 'mysql';
}

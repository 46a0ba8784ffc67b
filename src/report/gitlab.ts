import { fallbackPlace, toRepositoryPath, type Annotation } from './annotation.js';

/** GitLab's code quality report: https://docs.gitlab.com/ci/testing/code_quality/#code-quality-report-format */
export function renderGitlab(annotations: readonly Annotation[], folder = ''): string {
  const issues = annotations.map(({ rule, level, place, message, fingerprint, justification }) => ({
    description: message,
    check_name: rule,
    fingerprint,
    severity: justification !== undefined ? 'info' : level === 'error' ? 'major' : 'minor',
    location: {
      path: toRepositoryPath(folder, (place ?? fallbackPlace).file),
      lines: { begin: Math.max(1, (place ?? fallbackPlace).line) },
    },
  }));
  return `${JSON.stringify(issues, null, 2)}\n`;
}

/** The constants of libraries are not read. Where one only names a tag or a service, its own name serves as well as its value. */
import { isTagged, isUnknown, UNKNOWN_KEY, type ConfigValue } from './config-value.js';

const NAMING_KEY = /^(?:tags|tag|alias|decorates|parent)$/;

/** Returns a `services` section with these constants replaced. */
export function nameLibraryConstants(section: ConfigValue, isOfLibrary: (constant: string) => boolean): ConfigValue {
  const convert = (value: ConfigValue, isName: boolean): ConfigValue => {
    if (isUnknown(value))
      return isName && value.constant !== undefined && isOfLibrary(value.constant) ? value.constant : value;
    if (Array.isArray(value)) return value.map((item) => convert(item, isName));
    if (isTagged(value)) return { ...value, value: convert(value.value, false) };
    if (!(value instanceof Map)) return value;
    const entries = [...value].flatMap(([key, entry]) => {
      const hidden = key === UNKNOWN_KEY && isUnknown(entry) ? entry.entries : undefined;
      return hidden?.every(([constant]) => isOfLibrary(constant)) === true ? hidden : [[key, entry] as const];
    });
    return new Map(
      entries.map(([key, entry]) => [key, convert(entry, key === 'name' ? isName : NAMING_KEY.test(key))]),
    );
  };
  return convert(section, false);
}

// Browsers remove the path segments "." and "..", even percent-encoded, so such names get a prefix. The API removes it.
const prefix = "\uFDD0";
const dots = new RegExp(`^${prefix}*\\.\\.?$`);

/** A name that may be "." or "..", for the `path` template. */
export const segment = (name: string) => (dots.test(name) ? prefix + name : name);
export const fromSegment = (text: string) => (dots.test(text) ? text.replace(prefix, "") : text);

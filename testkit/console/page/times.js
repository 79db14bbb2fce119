// The page shows all times in the browser's time zone. The server writes UTC, because terminals and saved pages share its sentences.

const minute = 60_000, hour = 60 * minute, day = 24 * hour
const sentences = ['text', 'do', 'origin', 'unknown'] // the fields of an explanation that are prose

/**
 * clock returns the local time of day, as HH:MM:SS.mmm.
 * @param {string | number} at an RFC 3339 time, or milliseconds since 1970
 * @returns {string}
 */
export function clock(at) {
  const date = new Date(at)
  return new Date(date - date.getTimezoneOffset() * minute).toISOString().slice(11, 23)
}

/**
 * inLocalTime returns a copy of an explanation in whose sentences each time such as "10:02:11 UTC" is a local time.
 * The sentences have no dates, so daylight saving time applies as in the day that ends an hour after now.
 * @template T
 * @param {T} explanation
 * @param {number} [now] when it was written, in milliseconds since 1970
 * @returns {T}
 */
export function inLocalTime(explanation, now = Date.now()) {
  const end = now + hour
  const local = (_, time) => clock(end - (end - Date.parse(`1970-01-01T${time}Z`)) % day).slice(0, 8)
  const convert = text => text.replace(/\b((?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d) UTC\b/g, local)
  const revive = (key, value) => sentences.includes(key) && typeof value === 'string' ? convert(value) : value
  return explanation && JSON.parse(JSON.stringify(explanation), revive)
}

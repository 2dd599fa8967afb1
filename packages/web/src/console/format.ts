// Formats numbers, times and sizes for the console.

export function number(value: number | string): string {
  return Number(value).toLocaleString('en')
}

/** `1 key`, `1,200 keys`. */
export function counted(count: number, singular: string, plural = `${singular}s`): string {
  return `${number(count)} ${count === 1 ? singular : plural}`
}

/** A measurement, with two significant digits below 100. */
export function rounded(value: number): string {
  return value.toLocaleString('en', value < 100 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 })
}

/** `40 s`, `3 min`, `24 h`, `7 days`. */
export function duration(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 90) return `${Math.round(seconds)} s`
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`
  return seconds < 48 * 3600 ? `${Math.round(seconds / 3600)} h` : `${number(Math.round(seconds / 86_400))} days`
}

export function timeAgo(ms: number): string {
  return ms < 1500 ? 'just now' : `${duration(ms)} ago`
}

/** `14:05:09 GMT+1`, in the browser's time zone. */
export function timeOfDay(time: number): string {
  return new Date(time).toLocaleTimeString('en', { hourCycle: 'h23', timeZoneName: 'short' })
}

/** `512 bytes`, `1.5 KiB`, `2 GiB`. */
export function size(bytes: number): string {
  // The power of 1024 that gives the unit: 0 for bytes, up to 3 for GiB.
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  if (power === 0) return counted(Math.round(bytes), 'byte')

  const amount = (bytes / 1024 ** power).toLocaleString('en', { maximumFractionDigits: 1 })
  return `${amount} ${['KiB', 'MiB', 'GiB'][power - 1]}`
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

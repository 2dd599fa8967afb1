// Formats numbers, times and sizes for the web console.

/** Adds thousands separators: `1,200`. */
export function number(value: number | string): string {
  return Number(value).toLocaleString('en')
}

/** Formats a count with its noun: `1 key`, `1,200 keys`. */
export function counted(count: number, singular: string, plural = `${singular}s`): string {
  return `${number(count)} ${count === 1 ? singular : plural}`
}

/** Rounds a measurement. Values below 100 keep two significant digits (`0.25`, `7.3`), and others become integers. */
export function rounded(value: number): string {
  if (value < 100) return value.toLocaleString('en', { maximumSignificantDigits: 2 })
  return value.toLocaleString('en', { maximumFractionDigits: 0 })
}

const secondsPerMinute = 60
const secondsPerHour = 60 * secondsPerMinute
const secondsPerDay = 24 * secondsPerHour

/** Formats a duration in a single unit: `40 s`, `3 min`, `24 h`, `7 days`. */
export function duration(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 90) return `${Math.round(seconds)} s`
  if (seconds < 90 * secondsPerMinute) return `${Math.round(seconds / secondsPerMinute)} min`
  if (seconds < 48 * secondsPerHour) return `${Math.round(seconds / secondsPerHour)} h`
  return `${number(Math.round(seconds / secondsPerDay))} days`
}

/** Formats the time since an event: `just now`, `3 min ago`. */
export function timeAgo(elapsedMs: number): string {
  return elapsedMs < 1500 ? 'just now' : `${duration(elapsedMs)} ago`
}

/** Formats a timestamp in the browser's time zone: `14:05:09 GMT+1`. */
export function timeOfDay(epochMs: number): string {
  return new Date(epochMs).toLocaleTimeString('en', { hourCycle: 'h23', timeZoneName: 'short' })
}

const bytesPerKiB = 1024
const bytesPerMiB = 1024 * bytesPerKiB
const bytesPerGiB = 1024 * bytesPerMiB

/** Formats a size in the largest unit that fits: `512 bytes`, `1.5 KiB`, `2 GiB`. */
export function size(bytes: number): string {
  if (bytes < bytesPerKiB) return counted(Math.round(bytes), 'byte')
  if (bytes < bytesPerMiB) return `${upToOneDecimal(bytes / bytesPerKiB)} KiB`
  if (bytes < bytesPerGiB) return `${upToOneDecimal(bytes / bytesPerMiB)} MiB`
  return `${upToOneDecimal(bytes / bytesPerGiB)} GiB`
}

function upToOneDecimal(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: 1 })
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

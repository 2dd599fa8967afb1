// The values of gRPC's own headers and trailers: status codes, status messages, timeouts, and a call's metadata.

/** The gRPC status codes that this implementation produces itself. Handlers may also use the others. */
export const Code = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const

/** Two more codes, which only `codeOfHttpStatus` produces. */
const permissionDenied = 7
const unauthenticated = 16

const space = 0x20
const percentSign = 0x25
const digitZero = 0x30
const tilde = 0x7e

/** Encodes `grpc-message` as UTF-8, with %XX for the percent sign and every byte that is not printable ASCII. */
export function encodeMessage(message: string): string {
  // The two ranges, from the space to `$` and from `&` to the tilde, are printable ASCII without the percent sign.
  const needsNoEscapes = /^[ -$&-~]*$/.test(message)
  if (needsNoEscapes) return message

  let text = ''
  for (const byte of Buffer.from(message, 'utf8')) {
    const plain = byte >= space && byte <= tilde && byte !== percentSign
    text += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }
  return text
}

/** Reverses `encodeMessage`. A malformed escape is kept, and invalid UTF-8 becomes the replacement character. */
export function decodeMessage(text: string): string {
  if (!text.includes('%')) return text

  const bytes: number[] = []
  for (let at = 0; at < text.length; at++) {
    const hex = text.slice(at + 1, at + 3)
    if (text[at] === '%' && /^[0-9a-fA-F]{2}$/.test(hex)) {
      bytes.push(Number.parseInt(hex, 16))
      at += 2
    } else {
      bytes.push(text.charCodeAt(at) & 0xff)
    }
  }
  return Buffer.from(bytes).toString('utf8')
}

/** The milliseconds in each unit of `grpc-timeout`: hours, minutes, seconds, and milli-, micro- and nanoseconds. */
const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 0.001, n: 0.000_001 }

/** Parses `grpc-timeout` (up to eight digits and a unit) as milliseconds. Returns undefined if it is malformed. */
export function decodeTimeout(text: string): number | undefined {
  const digitCount = text.length - 1
  const msPerUnit = unitMs[text.charAt(digitCount)]
  if (msPerUnit === undefined || digitCount < 1 || digitCount > 8) return undefined

  // The digits are parsed by hand for speed. Go clients send a new timeout with every call, so this runs even for each
  // call that an overloaded server refuses. A regular expression would make up a tenth of the cost of such a refusal.
  let count = 0
  for (let i = 0; i < digitCount; i++) {
    const digit = text.charCodeAt(i) - digitZero
    if (digit < 0 || digit > 9) return undefined
    count = 10 * count + digit
  }
  return count * msPerUnit
}

/** Formats `grpc-timeout` in the finest unit, from microseconds up, for which eight digits are enough. It rounds up. */
export function encodeTimeout(timeoutMs: number): string {
  for (const unit of ['u', 'm', 'S', 'M'] as const) {
    const count = Math.max(1, Math.ceil(timeoutMs / (unitMs[unit] ?? 1)))
    if (count < 100_000_000) return `${count}${unit}`
  }

  // The timeout is longer than 190 years, so send the greatest possible value.
  return '99999999H'
}

/** Maps an HTTP status without a gRPC status to a code, as the gRPC specification does. */
export function codeOfHttpStatus(status: number): number {
  switch (status) {
    case 400:
      return Code.internal
    case 401:
      return unauthenticated
    case 403:
      return permissionDenied
    case 404:
      return Code.unimplemented
    case 429:
    case 502:
    case 503:
    case 504:
      return Code.unavailable
    default:
      return Code.unknown
  }
}

/** Throws for metadata that HTTP/2 cannot carry. The caller must base64-encode the values for `-bin` names. */
export function checkMetadata(metadata: Readonly<Record<string, string>> | undefined): void {
  if (metadata === undefined) return
  for (const [name, value] of Object.entries(metadata)) {
    if (!/^[0-9a-z_.-]+$/.test(name)) {
      throw new TypeError(`metadata name ${JSON.stringify(name)}: use lower-case letters, digits, and _ - . only`)
    }
    if (!/^[ -~]*$/.test(value)) {
      throw new TypeError(
        `metadata ${name}: its value is not printable ASCII; name it ${name}-bin and give it as base64`,
      )
    }
  }
}

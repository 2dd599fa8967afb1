import type { EnumType, Field, Scalar } from '../../proto/interface.ts'

// Parses the text of a JSON string or number into the value of a protobuf field, as strictly as etcd's gateway does.

/**
 * A 64-bit integer has at most 20 digits, and the rest allows for zeros after a decimal point. Without a limit, parsing
 * a million digits would take seconds.
 */
const digitsMax = 64

/** A string field is UTF-8, and a bytes field is base64. Returns undefined if the base64 is malformed. */
export function bytesOf({ kind }: Scalar, text: string): Uint8Array | undefined {
  return kind === 'string' ? Buffer.from(text, 'utf8') : decodeBase64(text)
}

/**
 * Node.js's decoder accepts both alphabets, but never reports an error, so the text is validated here first. Line
 * breaks are allowed, because the `base64` command wraps its output, and etcd ignores them. They are counted rather
 * than removed, because replacing millions of characters would fill the heap.
 */
function decodeBase64(text: string): Uint8Array | undefined {
  const hasInvalidCharacter = /[^\w+/=\r\n-]/.test(text)
  if (hasInvalidCharacter) return undefined

  const paddingStart = text.includes('=') ? text.indexOf('=') : text.length
  const hasDigitsAfterPadding = /[^=\r\n]/.test(text.slice(paddingStart))
  if (hasDigitsAfterPadding) return undefined

  // Digits come in groups of four. Padding is optional, but if there is any, it must complete the last group. A last
  // group with a single digit is always invalid, because six bits do not make a byte.
  const padding = countOf('=', text)
  const digits = text.length - padding - countOf('\n', text) - countOf('\r', text)
  const hasValidPadding = padding === 0 || (padding <= 2 && (digits + padding) % 4 === 0)
  if (digits % 4 === 1 || !hasValidPadding) return undefined

  return Buffer.from(text.slice(0, paddingStart), 'base64')
}

function countOf(character: string, text: string): number {
  let count = 0
  for (let at = text.indexOf(character); at >= 0; at = text.indexOf(character, at + 1)) count++
  return count
}

export function enumNamed(type: EnumType, name: string): bigint | undefined {
  const number = type.byName.get(name)
  return number === undefined ? undefined : BigInt(number)
}

/** Parses an integer exactly, also in the forms `12.0` and `1.2e1`. Returns undefined if it is not an integer. */
export function parseInteger(text: string): bigint | undefined {
  if (text.length > digitsMax) return undefined
  const parts = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text)
  if (parts === null) return undefined

  // Join the digits on both sides of the decimal point, and drop trailing zeros. For `1.20e2`, that gives `12`.
  const [, sign = '', units = '', decimals = '', exponent = '0'] = parts
  const digits = (units + decimals).replace(/0+$/, '')
  if (digits === '') return 0n

  // The value has `units.length + exponent` digits before its decimal point: 3 in the example. Those that `digits` does
  // not supply are zeros. If `digits` supplies more than that, the value has a fraction.
  const zeros = units.length + Number(exponent) - digits.length
  if (zeros < 0 || zeros > digitsMax) return undefined
  return BigInt(`${sign}${digits}${'0'.repeat(zeros)}`)
}

/** Whether the number fits the field's type. An enum has the range of an `int32`. */
export function isInRange(number: bigint, kind: Field['type']['kind']): boolean {
  const bits = kind.endsWith('64') ? 64 : 32
  const truncated = kind.startsWith('u') ? BigInt.asUintN(bits, number) : BigInt.asIntN(bits, number)
  return truncated === number
}

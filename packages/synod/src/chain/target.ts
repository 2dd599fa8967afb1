/**
 * The proof-of-work threshold. A block's hash, read as a 256-bit number, must not exceed the block's _target_. The
 * smaller the target, the more hashes a miner has to try.
 */
export type Target = bigint

/** The size of the mantissa in the compact form, including its sign bit. */
const mantissaBytes = 3
const signBit = 0x80_0000

/**
 * Decodes a target from Bitcoin's compact form: a length in bytes (8 bits), a sign (1 bit) and a mantissa (23 bits).
 * The target is the mantissa, filled up with zero bytes to that length. For example, 0x05123456 is 0x1234560000.
 * Returns undefined if the value is zero, negative or longer than 256 bits.
 */
export function targetOf(bits: number): Target | undefined {
  const length = bits >>> 24
  const mantissa = BigInt(bits & (signBit - 1))
  const target = shiftByBytes(mantissa, length - mantissaBytes)

  const isNegative = (bits & signBit) !== 0
  const isTooLong = target >> 256n !== 0n
  return target === 0n || isNegative || isTooLong ? undefined : target
}

/** Encodes a target in compact form, which keeps its 16 to 23 most significant bits. */
export function bitsOf(target: Target): number {
  let length = Math.ceil(target.toString(16).length / 2)
  let mantissa = Number(shiftByBytes(target, mantissaBytes - length))

  // The highest of the mantissa's 24 bits is the sign, and must stay clear. If it is set, drop the lowest byte, which
  // puts a zero byte in front and makes the length one greater.
  if (mantissa >= signBit) {
    mantissa >>>= 8
    length++
  }
  // The length goes in the top byte, above the 24 bits of the mantissa.
  return length * 0x100_0000 + mantissa
}

/** Shifts left by this many bytes, or right if the number is negative. */
function shiftByBytes(value: bigint, bytes: number): bigint {
  return value << BigInt(8 * bytes)
}

/** The expected number of hashes needed to meet `target`. A chain's work is the sum over its blocks. */
export function workOf(target: Target): bigint {
  return (1n << 256n) / (target + 1n)
}

/** The inputs to a difficulty adjustment. */
export interface Period {
  /** The target of the period that is ending. */
  readonly target: Target
  /** The period's duration, according to its blocks' timestamps. */
  readonly elapsed: number
  /** The intended duration, in the same unit. */
  readonly timespan: number
  /** The highest target that the chain allows. */
  readonly limit: Target
}

/**
 * Computes the next period's target. It changes in proportion to the last period's duration, by at most a factor of
 * four: if the blocks came twice as fast as intended, the target is halved. The result never exceeds `limit`.
 */
export function nextTarget({ target, elapsed, timespan, limit }: Period): Target {
  const clamped = Math.min(Math.max(elapsed, Math.floor(timespan / 4)), timespan * 4)
  const next = (target * BigInt(clamped)) / BigInt(timespan)
  return next > limit ? limit : next
}

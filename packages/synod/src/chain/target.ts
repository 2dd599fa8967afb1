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
 * Returns undefined if the value is zero, negative or longer than 256 bits.
 */
export function targetOf(bits: number): Target | undefined {
  const length = bits >>> 24
  const mantissa = BigInt(bits & (signBit - 1))
  const target = shiftByBytes(mantissa, length - mantissaBytes)

  const negative = (bits & signBit) !== 0
  return target === 0n || negative || target >> 256n !== 0n ? undefined : target
}

/** Encodes a target in compact form, which keeps its 16 to 23 most significant bits. */
export function bitsOf(target: Target): number {
  let length = Math.ceil(target.toString(16).length / 2)
  let mantissa = Number(shiftByBytes(target, mantissaBytes - length))

  // The highest of the 24 bits is the sign, so a mantissa that needs it gives up its lowest byte.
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
 * four. The limit is applied last, so the result never exceeds it.
 */
export function nextTarget({ target, elapsed, timespan, limit }: Period): Target {
  const clamped = Math.min(Math.max(elapsed, Math.floor(timespan / 4)), timespan * 4)
  const next = (target * BigInt(clamped)) / BigInt(timespan)
  return next > limit ? limit : next
}

import { isDeepStrictEqual, inspect } from 'node:util'
import type { Draw } from './draw.ts'

/** A decoder and its inputs. */
export interface Target {
  /** The fuzzer replaces CRC-32 by a constant for this target, so that edited inputs get past their checksums. */
  readonly withoutChecksums?: boolean
  /** Makes an input: a valid one, an edited one, or random bytes. */
  input(draw: Draw): Uint8Array
  /** Returns whether the decoder accepted the input. Throws if the decoder has a bug. */
  run(input: Uint8Array, draw: Draw): boolean | Promise<boolean>
}

/** Targets by their names on the command line. */
export type Targets = Readonly<Record<string, Target>>

type ErrorClass = abstract new (...args: never[]) => Error

/** Returns false if `decode` throws one of its documented errors. Any other error is a bug, and is thrown. */
export function accepts(decode: () => unknown, ...documented: readonly ErrorClass[]): boolean {
  try {
    decode()
    return true
  } catch (error) {
    if (documented.some((type) => error instanceof type)) return false
    throw error
  }
}

export function check(condition: boolean, what: string): void {
  if (!condition) throw new Error(`expected: ${what}`)
}

/** Checks that a decoded value is unchanged when it is encoded and decoded again. `again` does that, and must not throw. */
export function checkRoundTrip<T>(value: T, again: (value: T) => T): void {
  let result: T
  try {
    result = again(value)
  } catch (cause) {
    // Wrapped, so that `accepts` does not treat it as a rejection of the input.
    throw new Error(`an accepted value cannot be encoded and decoded again: ${inspect(cause)}`, { cause })
  }
  if (!isDeepStrictEqual(result, value))
    throw new Error(`${inspect(value, { depth: 8 })} became ${inspect(result, { depth: 8 })}`)
}

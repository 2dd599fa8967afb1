/**
 * Makes `Date` and `Math.random` return the same values on every member while `apply` runs. They are replaced only while
 * the member applies entries, so the rest of the program keeps the originals and their speed. A replacement is called a
 * _stand-in_.
 *
 * @module
 */
import type { CommandInputs } from '../../machine/index.ts'
import { Draws } from './draws.ts'

/** The values of the running command. */
let current: Draws | undefined
let areInstalled = false
/** Rebuilt whenever the originals have changed, since a test's fake timers may replace those at any time. */
let standIns = standInsFor(Date, Math.random)
/** With `--frozen-intrinsics` nothing can be replaced, so only the comparison of states can catch their use. */
const isFrozen = Object.isFrozen(Math)

/** The time of the running command, or undefined outside of one. */
export function commandTime(): number | undefined {
  return current?.now()
}

/** The random source of the running command, or undefined outside of one. */
export function commandDraws(): Draws | undefined {
  return current?.inputs.seed === undefined ? undefined : current
}

/** Lets a second run of the same command get the same values. */
export function rewindCommand(): void {
  current &&= new Draws(current.inputs)
}

/** Runs `apply` or a migration, with the time and the random values that `inputs` determine. */
export function withInputs(inputs: CommandInputs, change: () => unknown): unknown {
  if (isFrozen) return change()
  if (!areInstalled) return withStandIns(() => withInputs(inputs, change))

  // The previous command may itself have replaced the stand-ins. That must not affect this one, because members differ
  // in which commands they apply within one `withStandIns`.
  if (globalThis.Date !== standIns.date || Math.random !== standIns.random) install()

  current = new Draws(inputs)
  try {
    return change()
  } finally {
    current = undefined
  }
}

/**
 * Runs `work` with the stand-ins installed, and then restores the originals. That costs more than a small command, so
 * it is done once for all commands in `work`.
 */
export function withStandIns<Result>(work: () => Result): Result {
  if (isFrozen || areInstalled) return work()

  const { Date: date } = globalThis
  const { random } = Math
  const { constructor } = date.prototype
  if (date !== standIns.realDate || random !== standIns.realRandom) standIns = standInsFor(date, random)

  install()
  areInstalled = true
  try {
    return work()
  } finally {
    areInstalled = false
    globalThis.Date = date
    date.prototype.constructor = constructor
    Math.random = random
  }
}

function install(): void {
  globalThis.Date = standIns.date
  // Libraries recognize a date by `value.constructor === Date`.
  standIns.realDate.prototype.constructor = standIns.date
  Math.random = standIns.random
}

/** Returns a `withInputs` that calls `used` after each command that has read the clock or drawn a random value. */
export function watchingInputs(used: () => void): typeof withInputs {
  return (inputs, change) => {
    const [result, isUsed] = withInputs(inputs, () => [change(), current?.isUsed]) as unknown[]
    if (isUsed === true) used()
    return result
  }
}

interface StandIns {
  readonly realDate: DateConstructor
  readonly realRandom: () => number
  readonly date: DateConstructor
  readonly random: () => number
}

/** Code may keep a reference to a stand-in, so outside of a command it behaves like the original. */
function standInsFor(realDate: DateConstructor, realRandom: () => number): StandIns {
  const now = (): number => commandTime() ?? realDate.now()
  const date: DateConstructor = new Proxy(realDate, {
    get: (target, name): unknown => (name === 'now' ? now : Reflect.get(target, name)),
    // `Date()` without `new` returns the time as a string.
    apply: () => new realDate(now()).toString(),
    construct: (target, values, subclass) =>
      Reflect.construct(target, values.length === 0 ? [now()] : values, subclass === date ? target : subclass) as Date,
  })
  return { realDate, realRandom, date, random: () => commandDraws()?.number() ?? realRandom() }
}

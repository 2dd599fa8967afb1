/**
 * Makes `Date` and `Math.random` return the same values on every member while `apply` runs. To that end, both globals
 * are replaced by _stand-ins_, which take their values from the inputs that the log holds for the running command.
 *
 * The stand-ins are installed only while the member applies entries, so the rest of the program keeps the originals and
 * their speed.
 *
 * @module
 */
import type { CommandInputs } from '../../machine/index.ts'
import { Draws } from './draws.ts'

/** Supplies the time and the random values of the command that is running. Undefined between commands. */
let runningCommand: Draws | undefined
let areStandInsInstalled = false
/** Rebuilt whenever the originals have changed, since a test's fake timers may replace those at any time. */
let standIns = standInsFor(Date, Math.random)
/**
 * With Node.js's `--frozen-intrinsics`, the globals cannot be replaced. A command that uses them is then noticed only
 * when the members compare their states.
 */
const isFrozen = Object.isFrozen(Math)

/** The time of the running command, or undefined outside of one. */
export function commandTime(): number | undefined {
  return runningCommand?.now()
}

/** The random source of the running command. Undefined outside of a command, and for a command without a seed. */
export function commandDraws(): Draws | undefined {
  return runningCommand?.inputs.seed === undefined ? undefined : runningCommand
}

/** Resets the running command's clock and random values, so that a second run of the command gets the same ones. */
export function rewindCommand(): void {
  runningCommand &&= new Draws(runningCommand.inputs)
}

/** Runs `change`, which is `apply` or a migration, with the time and the random values that `inputs` determine. */
export function withInputs(inputs: CommandInputs, change: () => unknown): unknown {
  if (isFrozen) return change()

  // The caller has not installed the stand-ins for a whole step, so install them for this command alone.
  if (!areStandInsInstalled) return withStandIns(() => withInputs(inputs, change))

  // An earlier command of this step may have assigned to `Date` or `Math.random`. Undo that: members split the log
  // into different steps, so the assignment would otherwise affect this command on some members and not on others.
  if (globalThis.Date !== standIns.date || Math.random !== standIns.random) installStandIns()

  runningCommand = new Draws(inputs)
  try {
    return change()
  } finally {
    runningCommand = undefined
  }
}

/**
 * Runs `work` with the stand-ins installed, and then restores the originals. Swapping the globals costs more than a
 * small command does, so `work` usually is a whole step of the machine, with many commands.
 */
export function withStandIns<Result>(work: () => Result): Result {
  if (isFrozen || areStandInsInstalled) return work()

  const realDate = globalThis.Date
  const realRandom = Math.random
  const realConstructor = realDate.prototype.constructor
  if (realDate !== standIns.realDate || realRandom !== standIns.realRandom) standIns = standInsFor(realDate, realRandom)

  installStandIns()
  areStandInsInstalled = true
  try {
    return work()
  } finally {
    areStandInsInstalled = false
    globalThis.Date = realDate
    realDate.prototype.constructor = realConstructor
    Math.random = realRandom
  }
}

function installStandIns(): void {
  globalThis.Date = standIns.date
  // Libraries recognize a date by `value.constructor === Date`.
  standIns.realDate.prototype.constructor = standIns.date
  Math.random = standIns.random
}

interface StandIns {
  readonly realDate: DateConstructor
  readonly realRandom: () => number
  readonly date: DateConstructor
  readonly random: () => number
}

/** Creates the stand-ins. Code may keep a reference to one, so outside of a command each behaves like its original. */
function standInsFor(realDate: DateConstructor, realRandom: () => number): StandIns {
  const now = (): number => commandTime() ?? realDate.now()
  const date: DateConstructor = new Proxy(realDate, {
    get: (target, name): unknown => (name === 'now' ? now : Reflect.get(target, name)),
    // `Date()` without `new` returns the time as a string.
    apply: () => new realDate(now()).toString(),
    construct: (target, values, newTarget) => {
      // Only `new Date()` without arguments reads the clock.
      const dateArguments = values.length === 0 ? [now()] : values
      // `newTarget` is the class after `new`. If that is the stand-in, create an ordinary date. If it is a subclass of
      // `Date`, create an instance of that subclass.
      return Reflect.construct(target, dateArguments, newTarget === date ? target : newTarget) as Date
    },
  })
  return { realDate, realRandom, date, random: () => commandDraws()?.number() ?? realRandom() }
}

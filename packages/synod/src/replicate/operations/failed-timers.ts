/**
 * A _timer_ is a command that was scheduled, under a name, to run at a later time. This file lists, retries and drops
 * the timers that do not fire, for `Replicated` and for `synod replicate timers`.
 *
 * @module
 */
import { isError, Unknown } from '../../core/index.ts'
import { commandNameIn, decodeValue, errorOfFailed, isName } from '../../machine/index.ts'
import type { Replica } from '../replica.ts'

/** A scheduled timer that cannot fire, for the reason in `state`. `Replicated.failedTimers` lists them. */
export interface FailedTimer {
  readonly name: string
  /**
   * `failed`: its command has thrown an error. `waiting`: the code lacks its command, and it fires once that is back.
   */
  readonly state: 'failed' | 'waiting'
  /** When it has failed or, if it is waiting, when it is due. In milliseconds since 1970. */
  readonly time: number
  /** The command that was passed to `schedule`. */
  readonly command: unknown
  /** The first 1,000 characters of the error's name and message, or which command is missing. */
  readonly error: string
}

/**
 * A timer with only the name of its command, since the command's input may be large. The name is null if the command
 * has none. `synod replicate timers --json` prints these, so fields may only be added.
 */
export type ListedTimer = Omit<FailedTimer, 'command'> & { readonly command: string | null }

/** Maximum number of timers that are listed for each of the two states. */
const listedMax = 1000
/** One call can retry or drop all the timers of a listing. */
const namesMax = 2 * listedMax

/**
 * Lists the failed timers, and then the waiting ones. A timer's command is stored as text, and `describe` turns that
 * into the field `command`. Throws `Rejected` if no quorum responds.
 */
async function listWith<Command>(
  { reads, machine }: Replica,
  describe: (encoded: string) => Command,
): Promise<(FailedTimer & { readonly command: Command })[]> {
  const failure = await reads.untilLinearizable()
  if (failure !== undefined) throw failure

  const { timers } = machine.state.system
  const failed = timers.failed.find(listedMax).map((row) => {
    const { name, time, value } = row
    return { name, state: 'failed', time, command: describe(value), error: errorOfFailed(row) } as const
  })
  const waiting = timers.waiting.find(listedMax).map(({ name, time, value }) => {
    const error = `it waits until all members have the command ${commandNameIn(value)}`
    return { name, state: 'waiting', time, command: describe(value), error } as const
  })

  return [...failed, ...waiting]
}

/** Lists the timers with their whole commands, for `Replicated.failedTimers`. */
export async function failedTimers(replica: Replica): Promise<FailedTimer[]> {
  return listWith(replica, decodeValue)
}

/** Lists the timers with the names of their commands, for the command line. */
export async function listedTimers(replica: Replica): Promise<ListedTimer[]> {
  return listWith(replica, (encoded) => commandNameIn(encoded) ?? null)
}

/**
 * Retries or drops the timers with these names, and returns the names that were found. Throws `Rejected` or `Unknown`,
 * or a `TypeError` if `names` is invalid.
 */
export async function changeTimers(
  { reads, local, machine }: Replica,
  type: 'retryTimers' | 'dropTimers',
  names: unknown,
): Promise<string[]> {
  if (!Array.isArray(names) || names.length > namesMax || !names.every((name) => isName(name)))
    throw new TypeError(`names must be an array of at most ${namesMax} names of timers, each of 1 to 256 characters`)

  const failure = await reads.untilLinearizable()
  if (failure !== undefined) throw failure

  // Propose nothing if no timer is affected. A cluster with PBFT would not accept the operation. It never has
  // failed or waiting timers, so it always returns here.
  const change = { type, names: [...new Set(names)] }
  if (machine.state.system.timers.affectedBy(change).length === 0) return []

  const applied = await local.submit(change)
  if (isError(applied)) throw applied

  // The operation's result, its `answer`, is the list of names. Without one, nothing is known about its effect.
  if (applied.outcome?.type !== 'answer') throw new Unknown('this member has stopped', { code: 'stopping' })
  return applied.outcome.answer as string[]
}

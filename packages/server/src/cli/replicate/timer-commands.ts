import { Unknown } from 'synod/internal/core'
import type { ListedTimer } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { printJson, printLine, printWarning, reader, table } from '../../terminal/output.ts'
import { withMembers, type AdminOptions } from './admin-session.ts'

// In `replicate()`, a timer runs one of the application's commands at a given time. A timer has "failed" if that
// command has thrown, and it is "waiting" if the state machine lacks the command. An operator can list, retry or drop
// such timers.

/** `synod replicate timers`: lists the failed and the waiting timers. */
export async function list(options: AdminOptions): Promise<number> {
  const timers = await withMembers(options, async ([member]) => (await member.call('timers')) as ListedTimer[])

  if (options.json === true) printJson({ timers })
  else printLine(timers.length === 0 ? 'There are no failed or waiting timers' : timersText(timers))
  return exitCodes.ok
}

function timersText(timers: readonly ListedTimer[]): string {
  const rows = timers.map(({ name, state, time, command, error }) => [
    name,
    state,
    new Date(time).toISOString(),
    command ?? '-',
    error,
  ])
  return table([['NAME', 'STATE', 'TIME', 'COMMAND', 'ERROR'], ...rows])
}

/** The words with which the result of each operation is reported. */
const wording = {
  retryTimers: {
    pastTense: 'retried',
    eligibleStates: 'failed',
    hintIfNotFound: '. A waiting timer needs no retry, but its command on all members',
  },
  dropTimers: { pastTense: 'dropped', eligibleStates: 'failed or waiting', hintIfNotFound: '' },
} as const

/** `synod replicate retry-timers` and `drop-timers`. Exits with 1 if one of the names is not found. */
export async function change(
  operation: keyof typeof wording,
  names: readonly string[],
  options: AdminOptions,
): Promise<number> {
  const { pastTense, eligibleStates, hintIfNotFound } = wording[operation]
  const changedNames = (await withMembers(options, async ([member]) =>
    member.call(operation, { names }).catch(rethrowWithAdvice),
  )) as string[]
  // The change is made. Printing can still fail, as when the reader of our output has gone, and this flag keeps the
  // program from then exiting with the code for "not applied".
  reader.hasWrittenToCluster = true

  const notFound = names.filter((name) => !changedNames.includes(name))
  for (const name of notFound)
    printWarning(`no ${eligibleStates} timer is named ${JSON.stringify(name)}${hintIfNotFound}`)

  if (options.json === true) printJson({ [pastTense]: changedNames })
  else printLine(`${changedNames.length} ${changedNames.length === 1 ? 'timer' : 'timers'} ${pastTense}`)
  return notFound.length === 0 ? exitCodes.ok : exitCodes.failed
}

/** If the outcome of the change is unknown, as after a timeout, tells the user how to find it out. */
function rethrowWithAdvice(error: unknown): never {
  if (!(error instanceof Unknown)) throw error
  const advice = 'the change may still be made: check with `synod replicate timers`'
  throw new CommandError(`${error.message}\n${advice}`, exitCodes.unknown)
}

import { Unknown } from 'synod/internal/core'
import type { ClusterStatus, ListedTimer } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { printJson, printLine, printWarning, reader, table } from '../../terminal/output.ts'
import { withMembers, type AdminOptions } from './admin-session.ts'

/** `synod replicate timers`: lists the timers that have failed, or that wait for a missing command. */
export async function list(options: AdminOptions): Promise<number> {
  const { timers, status } = await withMembers(options, async ([member]) => ({
    timers: (await member.call('timers')) as ListedTimer[],
    status: (await member.call('status')) as ClusterStatus,
  }))

  if (status.timers?.keepsFailed === false)
    printWarning(
      'the cluster drops timers that fail until its upgrade is finalized: look for them in the members’ logs',
    )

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

/** The words with which each operation is reported. */
const wording = {
  retryTimers: {
    done: 'retried',
    candidates: 'failed',
    advice: '. A waiting timer needs no retry, but its command on all members',
  },
  dropTimers: { done: 'dropped', candidates: 'failed or waiting', advice: '' },
} as const

/** `synod replicate retry-timers` and `drop-timers`. Exits with 1 if one of the names is not found. */
export async function change(
  operation: keyof typeof wording,
  names: readonly string[],
  options: AdminOptions,
): Promise<number> {
  const { done, candidates, advice } = wording[operation]
  const changedNames = (await withMembers(options, async ([member]) =>
    member.call(operation, { names }).catch(explainUnknown),
  )) as string[]
  // The change is made, so a failure to print the result must not be reported as "not applied".
  reader.waitsForWrite = true

  const missing = names.filter((name) => !changedNames.includes(name))
  for (const name of missing) printWarning(`no ${candidates} timer is named ${JSON.stringify(name)}${advice}`)

  if (options.json === true) printJson({ [done]: changedNames })
  else printLine(`${changedNames.length} ${changedNames.length === 1 ? 'timer' : 'timers'} ${done}`)
  return missing.length === 0 ? exitCodes.ok : exitCodes.failed
}

function explainUnknown(error: unknown): never {
  if (!(error instanceof Unknown)) throw error
  const advice = 'the change may still be made: check with `synod replicate timers`'
  throw new CommandError(`${error.message}\n${advice}`, exitCodes.unknown)
}

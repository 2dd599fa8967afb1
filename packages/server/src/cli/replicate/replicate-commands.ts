// The `synod replicate` commands, which replicate-program.ts declares. They operate the cluster of a program that uses
// `replicate()`, through the admin protocol on its members' client ports. Each returns its exit code.

import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { Unknown } from 'synod/internal/core'
import { saveBackup, type ClusterStatus } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { printJson, printLine, reader } from '../../terminal/output.ts'
import { isReady, withMembers, type AdminOptions, type Connections } from './admin-session.ts'
import { statusText } from './status-text.ts'

export interface AddOptions extends AdminOptions {
  readonly nonVoting?: boolean
  readonly publicKey?: string
}

export async function status(options: AdminOptions): Promise<number> {
  const reported = await withMembers(options, statusOf)
  print(options, reported, statusText(reported))
  return reported.problem === null ? exitCodes.ok : exitCodes.failed
}

export async function add(name: string, address: string, options: AddOptions): Promise<number> {
  const votes = options.nonVoting !== true
  const key = options.publicKey === undefined ? {} : { publicKey: readPublicKey(options.publicKey) }
  const before = await change('add', { name, address, votes, ...key }, options)

  // The options that the new member must pass to `replicate()`.
  const all = [...before.members, { name, address }]
  const members = Object.fromEntries(all.map((member) => [member.name, member.address]))
  const startOptions = { node: name, join: true, members }
  const advice = `Start it with an empty data directory, and these options:\n${JSON.stringify(startOptions)}`
  return print(options, startOptions, `Member ${name} added. ${advice}`)
}

export async function promote(name: string, options: AdminOptions): Promise<number> {
  await change('promote', { name }, options)
  return print(options, { promoted: name }, `Member ${name} promoted`)
}

export async function remove(name: string, options: AdminOptions): Promise<number> {
  await change('remove', { name }, options)
  return print(options, { removed: name }, `Member ${name} removed`)
}

export async function finalize(options: AdminOptions): Promise<number> {
  await change('finalize', {}, options)
  return print(options, { finalized: true }, 'The upgrade is finalized')
}

export async function backup(file: string, options: AdminOptions): Promise<number> {
  if (file === '') throw new UsageError('the name of the backup file is empty')
  return withMembers(options, async (members) => {
    const [source] = members
    const bytes = await interruptible(members, 'nothing was saved', async (signal) =>
      saveBackup(file, source.stream('backup') as AsyncIterable<Uint8Array>, signal).catch((cause: unknown) => {
        throw new CommandError(`nothing was saved: ${messageOf(cause)}`, exitCodes.failed, { cause })
      }),
    )
    return print(options, { file, bytes, member: source.status.member }, `Backup saved at ${file} (${size(bytes)})`)
  })
}

/** Prints the result as JSON or as text, and returns the exit code for success. */
function print({ json }: AdminOptions, value: object, text: string): number {
  if (json === true) printJson(value)
  else printLine(text)
  return exitCodes.ok
}

async function statusOf([member]: Connections): Promise<ClusterStatus> {
  return (await member.call('status')) as ClusterStatus
}

/** Requests a change, from one member or with PBFT from all. Returns the status before the change. */
async function change(
  operation: string,
  input: Readonly<Record<string, unknown>>,
  options: AdminOptions,
): Promise<ClusterStatus> {
  const unknownOutcomeAdvice = 'the change may still be made: check with `synod replicate status`'
  return withMembers(options, async (members) => {
    const before = await statusOf(members)

    // Prefer a member other than the one that is changed, because a member that is removed may stop before it responds.
    const preferred = members.find((member) => isReady(member) && member.status.member !== input['name']) ?? members[0]
    const asked = reportedFaultModel(before.engine).isByzantine ? members : [preferred]

    // If all fail, an unknown outcome takes precedence over rejections.
    const throwWorst = ({ errors }: AggregateError): never => {
      const unknown = errors.find((error) => error instanceof Unknown)
      if (unknown === undefined) throw errors[0]
      throw new CommandError(`${unknown.message}\n${unknownOutcomeAdvice}`, exitCodes.unknown)
    }
    await interruptible(members, unknownOutcomeAdvice, async () =>
      Promise.any(asked.map(async (member) => member.call(operation, input))).catch(throwWorst),
    )

    // The change is made, so a failure to print the result must not be reported as "not applied".
    reader.waitsForWrite = true
    return before
  })
}

/**
 * Runs `work`. Ctrl-C closes the connections, so that it fails and cleans up. `consequence` ends that error message.
 */
async function interruptible<Result>(
  members: Connections,
  consequence: string,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const interruption = new Interruption()
  const controller = new AbortController()
  interruption.endBy(() => {
    controller.abort()
    for (const member of members) member.close()
  })

  try {
    return await work(controller.signal)
  } catch (error) {
    throw interruption.happened ? new CommandError(`interrupted: ${consequence}`, exitCodes.interrupted) : error
  } finally {
    interruption.release()
  }
}

/** Only the public key is sent, even if the file has a private one. */
function readPublicKey(file: string): string {
  try {
    return createPublicKey(readFileSync(file)).export({ type: 'spki', format: 'pem' })
  } catch (error) {
    throw new CommandError(`--public-key ${file} cannot be read as a key in PEM format: ${messageOf(error)}`)
  }
}

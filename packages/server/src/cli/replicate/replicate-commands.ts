// The `synod replicate` commands, which replicate-program.ts declares. They operate the cluster of a program that uses
// `replicate()`, through the admin protocol on its members' client ports. Each returns its exit code.

import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { Unknown } from 'synod/internal/core'
import { saveBackup, type AdminConnection, type ClusterStatus } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { printJson, printLine, reader } from '../../terminal/output.ts'
import { isReady, runUntilCtrlC, withMembers, type AdminOptions, type Connections } from './admin-session.ts'
import { counted, type LongOperation } from './long-operation.ts'

export interface AddOptions extends AdminOptions {
  readonly nonVoting?: boolean
  /** With PBFT: the path of a file with the new member's public key. */
  readonly publicKey?: string
}

export async function add(name: string, address: string, options: AddOptions): Promise<number> {
  const votes = options.nonVoting !== true
  const keyField = options.publicKey === undefined ? {} : { publicKey: readPublicKey(options.publicKey) }
  const statusBefore = await changeCluster('add', { name, address, votes, ...keyField }, options)

  // Tell the operator which options the new member must pass to `replicate()`.
  const allMembers = [...statusBefore.members, { name, address }]
  const addressByName = Object.fromEntries(allMembers.map((member) => [member.name, member.address]))
  const startOptions = { node: name, join: true, members: addressByName }
  const advice = `Start it with an empty data directory, and these options:\n${JSON.stringify(startOptions)}`
  printResult(options, startOptions, `Member ${name} added. ${advice}`)
  return exitCodes.ok
}

export async function promote(name: string, options: AdminOptions): Promise<number> {
  await changeCluster('promote', { name }, options)
  printResult(options, { promoted: name }, `Member ${name} promoted`)
  return exitCodes.ok
}

export async function remove(name: string, options: AdminOptions): Promise<number> {
  await changeCluster('remove', { name }, options)
  printResult(options, { removed: name }, `Member ${name} removed`)
  return exitCodes.ok
}

/** Makes an upgrade of Synod final, so that the members can no longer return to the earlier release. */
export async function finalize(options: AdminOptions): Promise<number> {
  await changeCluster('finalize', {}, options)
  printResult(options, { finalized: true }, 'The upgrade is finalized')
  return exitCodes.ok
}

export async function backup(file: string, options: AdminOptions): Promise<number> {
  if (file === '') throw new UsageError('the name of the backup file is empty')

  return withMembers(options, async (members) => {
    // Take the backup from the first member. The list begins with those that are ready to serve requests.
    const [source] = members
    const bytes = await runUntilCtrlC(members, 'nothing was saved', async (operation) =>
      downloadBackup(source, file, operation).catch((cause: unknown) => {
        throw new CommandError(`nothing was saved: ${messageOf(cause)}`, exitCodes.failed, { cause })
      }),
    )

    printResult(options, { file, bytes, member: source.status.member }, `Backup saved at ${file} (${size(bytes)})`)
    return exitCodes.ok
  })
}

/** Saves a backup of the member at `file`, and returns its size. */
export async function downloadBackup(source: AdminConnection, file: string, operation: LongOperation): Promise<number> {
  operation.step(`member ${source.status.member} is writing a backup`)
  const chunks = source.stream('backup') as AsyncIterable<Uint8Array>
  return saveBackup(file, counted(chunks, 'downloading the backup', operation), operation.signal)
}

export function printResult({ json }: Pick<AdminOptions, 'json'>, asJson: object, asText: string): void {
  if (json === true) printJson(asJson)
  else printLine(asText)
}

/** Asks the first member, which reports on the whole cluster. */
export async function fetchStatus([member]: Connections): Promise<ClusterStatus> {
  return (await member.call('status')) as ClusterStatus
}

const unknownOutcomeAdvice = 'the change may still be made: check with `synod replicate status`'

/** Requests a change to the cluster, and waits until it is made. Returns the cluster's status before the change. */
async function changeCluster(
  operation: string,
  input: Readonly<Record<string, unknown>>,
  options: AdminOptions,
): Promise<ClusterStatus> {
  return withMembers(options, async (members) => {
    const statusBefore = await fetchStatus(members)

    // With PBFT, no single member is trusted, so a quorum must receive the request. Other engines need just one member.
    const { isByzantine } = reportedFaultModel(statusBefore.engine)
    const recipients = isByzantine ? members : [chooseRecipient(members, input['name'])]
    await runUntilCtrlC(members, unknownOutcomeAdvice, async () =>
      Promise.any(recipients.map(async (member) => member.call(operation, input))).catch(throwMostSerious),
    )

    // The change is made. Tell the handler for output errors, so that if printing the result fails, the command does
    // not exit with the code for "not applied".
    reader.hasWrittenToCluster = true
    return statusBefore
  })
}

/** Prefers a ready member other than the one that is changed, because a removed member may stop before it responds. */
function chooseRecipient(members: Connections, changedName: unknown): Connections[number] {
  return members.find((member) => isReady(member) && member.status.member !== changedName) ?? members[0]
}

/** All recipients have failed. If one outcome is unknown, the change may still be made, so that error comes first. */
function throwMostSerious({ errors }: AggregateError): never {
  const unknown = errors.find((error) => error instanceof Unknown)
  if (unknown === undefined) throw errors[0]
  throw new CommandError(`${unknown.message}\n${unknownOutcomeAdvice}`, exitCodes.unknown)
}

/** Only the public key is sent, even if the file has a private one. */
function readPublicKey(file: string): string {
  try {
    return createPublicKey(readFileSync(file)).export({ type: 'spki', format: 'pem' })
  } catch (error) {
    throw new CommandError(`--public-key ${file} cannot be read as a key in PEM format: ${messageOf(error)}`)
  }
}

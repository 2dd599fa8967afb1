import { createPublicKey } from 'node:crypto'
import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { isError } from 'synod/internal/core'
import type { Scan } from 'synod/internal/journal'
import { consentIn, Directory, mayReplaceContact, scanJournal } from 'synod/internal/member'
import type { Identity } from 'synod/internal/member'
import { defaultPbftOptions, fold, initialState, lose, pbftCodec } from 'synod/internal/protocols/pbft'
import type { Durable, Group } from 'synod/internal/protocols/pbft'
import { Ed25519Verifier, nativeChecksum, nativeDigest, ReadOnlyDisk } from 'synod/internal/runtime'
import { printError, printJson, printLine } from '../../terminal/output.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { signersIn } from '../../config/signers.ts'
import { verdictOn } from './verdict.ts'
import type { Journal, Keys, FaultyMember, Verdict } from './verdict.ts'

export interface AuditOptions {
  readonly signersFile?: string
  readonly json?: boolean
}

/**
 * `synod audit`: reports the PBFT members that have signed contradictory messages, as proven by the journals in these
 * data directories. Returns exit code 1 if there are any.
 */
export async function audit(directories: readonly string[], options: AuditOptions): Promise<number> {
  const journals = await Promise.all(directories.map(readJournal))
  const [first] = journals
  if (first === undefined) throw new UsageError('specify at least one data directory')

  const foreignJournal = journals.find(({ cluster }) => cluster !== first.cluster)
  if (foreignJournal !== undefined) {
    throw new UsageError(
      `${foreignJournal.directory} belongs to cluster ${foreignJournal.cluster}, but ${first.directory} to ${first.cluster}: audit each cluster separately`,
    )
  }

  const signersFile = options.signersFile ?? findDevSignersFile(directories)
  const verdict = verdictOn(journals, first.cluster, readPublicKeys(signersFile))
  const { liars: faultyMembers } = verdict
  const incompleteReason = whyIncomplete(verdict, signersFile)

  // Two contradictory signatures prove a fault, even if other members could not be checked. But finding no fault means
  // nothing unless everyone was checked, so that case is an error.
  if (incompleteReason !== undefined && faultyMembers.length === 0) throw new UsageError(incompleteReason)
  if (incompleteReason !== undefined) printError(`Other members may also be faulty: ${incompleteReason}`)
  for (const { directory } of journals.filter(({ isDamaged }) => isDamaged))
    printError(`Other members may also be faulty: the journal of ${directory} has records that cannot be read`)

  if (options.json === true) printJson({ liars: faultyMembers.map(faultyMemberJson) })
  else printFaultyMembers(faultyMembers)
  return faultyMembers.length === 0 ? exitCodes.ok : exitCodes.failed
}

/**
 * Finds the signers file, which lists the members' public keys, when `--signers-file` is not given. `synod cluster dev`
 * keeps it in a `certificates` directory beside the data directories of its members.
 */
function findDevSignersFile(directories: readonly string[]): string {
  const found = directories
    .map((directory) => resolve(directory))
    .map((directory) => join(dirname(directory), 'certificates', 'members', basename(directory), 'signers'))
    .find((file) => existsSync(file))
  if (found !== undefined) return found

  throw new UsageError(
    "the members' public keys are required: add --signers-file FILE, with the file that the members were started " +
      'with. `synod certificates create` writes it as certificates/members/NAME/signers',
  )
}

function readPublicKeys(signersFile: string): Keys {
  const keys = [...signersIn(signersFile)].map(([name, base64]) => {
    const publicKey = createPublicKey({ key: Buffer.from(base64, 'base64'), format: 'der', type: 'spki' })
    return [name, publicKey] as const
  })
  const verifier = new Ed25519Verifier(Object.fromEntries(keys))
  return { names: keys.map(([name]) => name), verify: verifier.verify.bind(verifier) }
}

/**
 * Says why the audit may have missed a faulty member: the journals hold no votes, or a member that voted has no key in
 * the signers file. Returns undefined if every such member was checked.
 */
function whyIncomplete({ withKey, withoutKey }: Verdict, signersFile: string): string | undefined {
  const hasNoVoters = withKey.length === 0 && withoutKey.length === 0
  if (hasNoVoters) return 'these journals hold no votes: specify the directories of other members'
  if (withKey.length === 0)
    return `no signature in these journals matches a key in ${signersFile}: use this cluster's --signers-file`
  if (withoutKey.length > 0)
    return `${signersFile} has no key for member ${withoutKey.join(', ')}: use the newest member's --signers-file`
  return undefined
}

function printFaultyMembers(members: readonly FaultyMember[]): void {
  if (members.length === 0) return printLine('No member contradicts itself in these journals.')
  for (const { name, first, second } of members) printLine(`${name} has signed both:\n  ${first}\n  ${second}`)
}

function faultyMemberJson({
  name,
  signer,
  first,
  second,
  signatures,
}: FaultyMember): Readonly<Record<string, unknown>> {
  const [firstSignature, secondSignature] = signatures.map((signature) => Buffer.from(signature).toString('base64'))
  return {
    member: name,
    id: signer,
    signed: [
      { message: first, signature: firstSignature },
      { message: second, signature: secondSignature },
    ],
  }
}

/** Reads a member's journal, which is its on-disk log of protocol records, without changing it. */
async function readJournal(directory: string): Promise<Journal & { readonly isDamaged: boolean }> {
  const disk = new ReadOnlyDisk(directory)
  const files = new Directory(disk, nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => files.readIdentity(done))
  if (identity === undefined) throw new UsageError(`${directory} is not a member’s data directory`)
  if (isError(identity)) throw new UsageError(`${directory}: ${identity.message}`)
  if (identity.protocol !== pbftCodec.protocol) {
    throw new UsageError(
      `${directory} was written by the engine ${identity.protocol}, which does not sign messages: only --engine pbft can be audited`,
    )
  }

  const segmentNames = readdirSync(directory).filter((name) => /^journal-\d+$/.test(name))
  const scan = await new Promise<Scan<Durable> | Error>((done) =>
    scanJournal({ disk, codec: pbftCodec, checksum: nativeChecksum }, segmentNames, done),
  )
  if (isError(scan)) throw new UsageError(`${directory}: ${scan.message}`)

  // A "hole" is a part of the journal that cannot be read.
  const isDamaged = scan.items.some(({ type }) => type === 'hole')
  return { directory, cluster: identity.cluster, ...replay(scan), isDamaged }
}

/**
 * Collects a journal's records, and the voters of each "configuration": PBFT numbers the memberships that a cluster has
 * had. To learn the voters, it rebuilds the member's state with `fold`, record by record, as a restarting member does.
 */
function replay(scan: Scan<Durable>): Pick<Journal, 'groups' | 'records'> {
  // The state starts without voters, and learns them from the records.
  const state = initialState([])
  // Members change their metadata (their "contact"), and consent to membership changes, by means of requests. To apply
  // those as the member did, PBFT needs the member's own functions for validating a contact and reading its consent.
  const options = { ...defaultPbftOptions, isContact: mayReplaceContact, consentIn }
  // The voters, by the number of their configuration.
  const groups = new Map<number, Group>()
  const records: Durable[] = []

  for (const item of scan.items) {
    // `lose` marks the state as having missed records. The records after a hole then no longer continue the state, but
    // their signatures are still evidence, so they are collected like the others.
    if (item.type === 'hole') lose(state)
    for (const record of recordsIn(item)) {
      records.push(record)
      fold({ state, env: { digest: nativeDigest }, options }, record)
      const knowsVoters = state.membership.voters.length > 0
      if (knowsVoters) groups.set(state.configuration, { replicas: state.replicas })
    }
  }

  return { groups, records }
}

/** An item of the journal is a batch of records, a checkpoint (one record that sums up the state), or a hole. */
function recordsIn(item: Scan<Durable>['items'][number]): readonly Durable[] {
  if (item.type === 'records') return item.records
  return item.type === 'checkpoint' ? [item.record] : []
}

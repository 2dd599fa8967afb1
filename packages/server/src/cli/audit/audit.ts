import { createPublicKey } from 'node:crypto'
import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { Ed25519Verifier } from 'synod/internal/runtime'
import { printError, printJson, printLine } from '../../terminal/output.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { signersIn } from '../../config/signers.ts'
import { readJournal } from './read-journal.ts'
import { verdictOn } from './verdict.ts'
import type { FaultyMember, Keys, Verdict } from './verdict.ts'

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

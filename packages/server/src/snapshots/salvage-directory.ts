import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Incompatible, isByzantineEngine, isError } from 'synod/internal/core'
import { engines, neverStarted } from 'synod/internal/assembly'
import { isEngineName, type EngineName } from 'synod/internal/assembly/names'
import type { Command, LogEngine } from 'synod/internal/core'
import { Directory, salvageMember, survivorOf } from 'synod/internal/member'
import type { Identity, Salvaged, Survivor } from 'synod/internal/member'
import { nativeChecksum, nativeDigest, ReadOnlyDisk } from 'synod/internal/runtime'
import { Budget, ReplicatedStore } from 'synod/internal/store'
import { CommandError } from '../base/exit.ts'
import { admitsRaise } from '../base/level-support.ts'
import { refuseLibraryData } from './library-directory.ts'

// Reads a stopped member's data directory without starting the member, for `--force-new-cluster` and
// `snapshot save --data-dir`. The directory has a snapshot of the store, and a journal with the log entries after it.

/** The data of a stopped member, with every entry of its log applied. */
export interface SalvagedData {
  /** The rebuilt store. */
  readonly machine: ReplicatedStore
  /** The last revision that the member knew to be committed. */
  readonly committedRevision: number
  /** How many log entries after that revision were applied. The old cluster may or may not have committed them. */
  readonly laterEntries: number
  /** How many uncommitted entries were left out because an entry before them is missing. */
  readonly omittedEntries: number
  /** Describes each damaged part of the directory. */
  readonly damage: readonly string[]
  /** Where the log ends. Undefined with PBFT, whose logs are not compared. */
  readonly survivor: Survivor | undefined
}

/**
 * The IDs that a directory's `identity` file records, and the consensus engine (`protocol`) that wrote the directory.
 */
export type MemberOnDisk = Identity & { readonly protocol: EngineName }

/** Reads which member a data directory belongs to. Throws a `CommandError` if it has no member's data. */
export async function memberOnDisk(directory: string): Promise<MemberOnDisk> {
  if (!existsSync(directory)) throw new CommandError(`--data-dir ${directory} does not exist`)
  refuseLibraryData(directory)

  const files = new Directory(new ReadOnlyDisk(directory), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => files.readIdentity(done))
  if (isError(identity)) throw new CommandError(`--data-dir ${directory}: ${identity.message}`)
  if (identity === undefined) throw missingIdentityError(directory)

  const { protocol } = identity
  if (!isEngineName(protocol))
    throw new CommandError(`--data-dir ${directory} was written by ${protocol}, which is not a server engine`)
  return { ...identity, protocol }
}

/** Explains why a directory has no `identity` file, judging by the other files in it. */
function missingIdentityError(directory: string): CommandError {
  // Every member also writes the file `openings`. If that exists, the directory is a member's, but has lost a file.
  if (existsSync(join(directory, 'openings'))) {
    const remedy = "Restore that file from a copy of this directory, or use another member's directory or a backup"
    return new CommandError(`--data-dir ${directory} has a member's data, but no "identity" file. ${remedy}`)
  }

  const advice = existsSync(join(directory, 'member', 'snap', 'db'))
    ? 'It is an etcd data directory: see docs/operate/migrate-from-etcd.md'
    : 'Name the directory of the surviving member, which has the files "identity" and "journal-…"'
  return new CommandError(`--data-dir ${directory} has no Synod data to recover. ${advice}`)
}

/** Rebuilds the store from a stopped member's snapshot and journal. It changes nothing in the directory. */
export async function salvageDirectory(directory: string, member: MemberOnDisk): Promise<SalvagedData> {
  const { faultModel } = engines[member.protocol]
  // With a Byzantine engine, the store enforces fixed size limits (a `Budget`). It must do so here too, so that each
  // command has the same outcome as on the running member.
  const budget = faultModel.isByzantine ? new Budget() : undefined
  const defaultKeysPerStep = undefined
  const machine = new ReplicatedStore(nativeChecksum, defaultKeysPerStep, budget)

  const log = await readSnapshotAndJournal(directory, member.protocol, machine)
  const { snapshotIndex, commands, decided, omitted, damage } = log
  if (snapshotIndex + commands.length === 0) {
    const why = damage.length > 0 ? damage.join('; ') : 'its member never received any'
    throw new CommandError(`--data-dir ${directory} has no data to recover: ${why}. Use another member's directory`)
  }

  // The commands up to the log index `decided` are known to be committed. Apply those first, to learn their revision.
  const committed = commands.slice(0, decided - snapshotIndex)
  const later = commands.slice(committed.length)
  applyCommands(directory, machine, snapshotIndex, committed)
  const committedRevision = machine.store.revision
  applyCommands(directory, machine, decided, later)

  const survivor = survivorOf(member, faultModel, log)
  return { machine, committedRevision, laterEntries: later.length, omittedEntries: omitted, damage, survivor }
}

/** Installs the directory's snapshot in `machine`, and returns the commands of the log entries after it. */
async function readSnapshotAndJournal(
  directory: string,
  engine: EngineName,
  machine: ReplicatedStore,
): Promise<Salvaged> {
  const { codec, create } = engines[engine]
  const disk = new ReadOnlyDisk(directory)

  // Only the consensus engine can interpret its journal. So `salvageMember` creates one through this function, with
  // placeholder settings, since it will never be started.
  let journalReader: LogEngine<unknown, unknown, unknown> | undefined
  const createReader = (env: Parameters<typeof create>[0]): LogEngine<unknown, unknown, unknown> => {
    journalReader = create(env, neverStarted({ digest: nativeDigest }))
    return journalReader
  }

  // The store needs that engine later too, while it applies the commands. Some of them raise the cluster level, which
  // enables newer features. With PBFT, the store obeys only if all members at that log index supported the level, and
  // the engine knows who those members were.
  machine.admitsRaise = (index, level) =>
    journalReader !== undefined &&
    isByzantineEngine(journalReader) &&
    admitsRaise(journalReader.membershipAt(index), level)

  const install = (): ReturnType<ReplicatedStore['install']> => machine.install()
  const salvaged = await new Promise<Salvaged | Error>((done) =>
    salvageMember({ disk, checksum: nativeChecksum, install, codec, engine: createReader }, done),
  )
  if (isError(salvaged)) throw new CommandError(`--data-dir ${directory}: ${salvaged.message}`)
  return salvaged
}

/** Describes for the operator what a recovery included. */
export function describeSalvaged(data: SalvagedData): string[] {
  const { machine, committedRevision, laterEntries, omittedEntries, survivor } = data
  const { tree, revision } = machine.store
  const entries = (count: number): string => `${count} later log ${count === 1 ? 'entry' : 'entries'}`
  const unconfirmed = laterEntries === 0 ? '' : ', which the old cluster may or may not have committed'
  return [
    `Recovered ${tree.count} ${tree.count === 1 ? 'key' : 'keys'} at revision ${revision}.`,
    `The last revision known to be committed is ${committedRevision}. Included ${entries(laterEntries)}${unconfirmed}.`,
    ...(survivor === undefined
      ? []
      : [`An election would compare its log at term ${survivor.term}, index ${survivor.index}.`]),
    ...(omittedEntries === 0 ? [] : [`Left out ${entries(omittedEntries)} after a gap in the log.`]),
    'Writes that never reached this member are missing.',
  ]
}

/** Applies the commands that follow the log index `after`. A command is undefined if its log entry holds none. */
function applyCommands(
  directory: string,
  machine: ReplicatedStore,
  after: number,
  commands: readonly (Command | undefined)[],
): void {
  try {
    for (const [i, command] of commands.entries()) {
      if (command === undefined) continue

      // A long command pauses between steps. The last argument is undefined because no caller waits for a result.
      let isUnfinished = machine.applyInSteps(after + 1 + i, command.bytes, undefined)
      while (isUnfinished) isUnfinished = machine.proceed()
    }
  } catch (error) {
    // `Incompatible` means that this release cannot apply a command.
    if (!(error instanceof Incompatible)) throw error
    throw new CommandError(`--data-dir ${directory}: ${error.message}`)
  }
}

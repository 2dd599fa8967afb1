/**
 * Takes one snapshot, and uploads it once a comparison has confirmed it.
 *
 * @module
 */
import { isError, present, type Index, type SnapshotSource } from '../../core/index.ts'
import { unlessAborted } from '../base/abort.ts'
import { EnvelopeWriter } from './envelope.ts'
import { keyOf, type Listed, type SnapshotName } from './layout.ts'
import { encodeSnapshotHeader, type SnapshotHeader } from './objects.ts'
import type { ArchiveParts } from './parts.ts'
import type { RecentEntries } from './recent-entries.ts'
import { currentLibraries } from './snapshot-libraries.ts'
import { Spool } from './spool.ts'
import { checkedTime } from './waiting.ts'

/** Members compare their states about once a second, so a longer wait means that they cannot. */
const confirmationWaitMs = 60_000

interface SnapshotRequest {
  readonly lineage: string
  readonly entries: Pick<RecentEntries, 'linkAt' | 'latestTime'>
  /** Resolves once the store has the log, or a gap, up to this index. */
  readonly storeLogThrough: (index: Index) => Promise<void>
  /** Is called for each chunk that is copied or uploaded. */
  readonly advanced: () => void
  /** It must be aborted if the state is replaced or doubted, because a later comparison then says nothing about it. */
  readonly signal: AbortSignal
}

interface OpenSnapshot {
  readonly name: SnapshotName
  readonly header: SnapshotHeader
  readonly commands: number
  readonly source: SnapshotSource
}

interface StoredSnapshot {
  readonly snapshot: Listed<SnapshotName>
  readonly header: SnapshotHeader
}

export async function uploadSnapshot(parts: ArchiveParts, request: SnapshotRequest): Promise<StoredSnapshot> {
  const { signal } = request
  const spool = new Spool(parts, request.advanced)
  const { name, header, commands, source } = await openSnapshot(parts, request)

  try {
    try {
      await spool.fill(source, signal)
    } finally {
      source.close()
    }

    await awaitConfirmation(parts, commands, signal)
    await request.storeLogThrough(name.index)

    const key = keyOf(request.lineage, name)
    const size = await putSpool(parts, key, header, spool, signal)
    return { snapshot: { ...name, key, size }, header }
  } finally {
    await spool.remove()
  }
}

/** Opens the snapshot within a linearizable read, so that a deposed leader cannot pass off an old state as current. */
async function openSnapshot(parts: ArchiveParts, request: SnapshotRequest): Promise<OpenSnapshot> {
  const readAt = await checkedTime(parts, request.signal)
  const read = await parts.member.read(() => openInMember(parts, request, readAt))

  const outcome = isError(read) ? read : read.state
  if (isError(outcome)) throw outcome
  return outcome
}

/** This runs inside the member, where an exception would halt it, so an error is returned instead. */
function openInMember(parts: ArchiveParts, { entries, signal }: SnapshotRequest, readAt: number): OpenSnapshot | Error {
  const { member, machine, clock, cluster } = parts
  const { version, kind, commands, code } = machine.state

  // The state has everything from before the read, and may have later entries too.
  const time = Math.max(readAt, Math.min(entries.latestTime, clock.checkedNow() ?? readAt))

  try {
    signal.throwIfAborted()
    const link = present(entries.linkAt(member.applied), 'a leader that uploads has applied an entry')
    const name = { type: 'snapshot', index: member.applied, time, link } as const
    const header = {
      cluster,
      kind: present(kind, 'the state has a version'),
      version,
      migrations: migrationsOf(code),
      libraries: currentLibraries(parts),
    }
    return { name, header, commands, source: machine.snapshot() }
  } catch (error) {
    return isError(error) ? error : new Error(String(error))
  }
}

/** With the SQL of its migrations, a `sqlite` machine can be restored without the user's code. */
function migrationsOf({ machine }: { readonly machine: object }): readonly string[] {
  return 'migrations' in machine && Array.isArray(machine.migrations) ? (machine.migrations as string[]) : []
}

/** A member that has just diverged does not know it yet, and must not make its state the base of all restores. */
async function awaitConfirmation(parts: ArchiveParts, commands: number, signal: AbortSignal): Promise<void> {
  const { member, comparison } = parts
  const isConfirmed = (): boolean => !comparison.isPendingFor(commands)

  const isOver = (): boolean => signal.aborted || isConfirmed()
  await unlessAborted(member.waitFor(isOver, member.now() + confirmationWaitMs), signal)
  signal.throwIfAborted()
  if (!isConfirmed()) throw new Error('a majority of the members has not confirmed the state')
}

/** Returns the object's size. */
async function putSpool(
  { store }: ArchiveParts,
  key: string,
  header: SnapshotHeader,
  spool: Spool,
  signal: AbortSignal,
): Promise<number> {
  const envelope = new EnvelopeWriter(key, encodeSnapshotHeader(header))
  let size = envelope.start.length

  async function* body(): AsyncIterable<Uint8Array> {
    yield envelope.start
    for await (const chunk of spool.read()) {
      envelope.add(chunk)
      size += chunk.length
      yield chunk
    }

    const checksum = envelope.end()
    size += checksum.length
    yield checksum
  }

  await store.put(key, body(), { signal, expectedBytes: spool.length })
  return size
}

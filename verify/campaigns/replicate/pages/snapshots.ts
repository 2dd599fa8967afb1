import { Malformed, messageOf, type SnapshotSink } from 'synod/internal/core'
import type { Host, OutgoingSnapshot } from './host.ts'
import { act, restart, survives } from './restarts.ts'
import type { Steps } from './steps.ts'
import { chunksOf } from './storage-driver.ts'
import { oneIn } from './trial.ts'

interface Snapshot {
  readonly sender: Host
  readonly index: number
  readonly chunks: readonly Uint8Array[]
}

/** Returns the member's open snapshot, if it already has one. */
export function beginSnapshot(sender: Host): OutgoingSnapshot {
  const { member } = sender
  sender.snapshot ??= { source: member.storage.snapshot(), index: member.index, chunks: [] }
  return sender.snapshot
}

/** Begins a snapshot, or reads a chunk of it. Another member installs it when it is complete. */
export function readSnapshot(sender: Host, hosts: readonly Host[]): void {
  const { source, chunks } = beginSnapshot(sender)

  const chunk = oneIn(sender.trial, 3) ? undefined : source.next()
  if (chunk === undefined) return finishSnapshot(sender, hosts)
  chunks.push(Uint8Array.from(chunk))
}

export function finishSnapshot(sender: Host, hosts: readonly Host[]): void {
  if (sender.snapshot === undefined) return
  const { source, index, chunks } = sender.snapshot

  chunks.push(...chunksOf(source))
  sender.snapshot = undefined

  const receiver = hosts.find((host) => host !== sender && index > 0 && host.member.index <= index)
  if (receiver !== undefined) act(receiver, () => install(receiver, { sender, index, chunks }))
}

/** Installs a whole snapshot now, if another member is not behind. Only that closes the files while their process lives on. */
export function receiveSnapshot(host: Host, hosts: readonly Host[]): void {
  const sender = hosts.find((other) => maySend(other, host))
  if (sender !== undefined) install(host, wholeSnapshotOf(sender))
}

/** Like `receiveSnapshot`, but the files are first synced in the background. */
export function* receiveSnapshotInSteps(host: Host, hosts: readonly Host[]): Steps {
  const sender = hosts.find((other) => maySend(other, host))
  if (sender === undefined) return

  const snapshot = wholeSnapshotOf(sender)
  const { storage } = host.member
  const sink = host.member.receive(snapshot.chunks, snapshot.index)

  while (sink.prepare?.() === true) {
    for (const end of host.volume.syncs.splice(0)) end()
    yield
  }

  // The failure of another sync stops the member first.
  act(host, () => host.member.storage === storage && install(host, snapshot, sink))
}

/** Like `receiveSnapshot`, in the other direction. */
export function sendSnapshot(sender: Host, hosts: readonly Host[]): void {
  const receiver = hosts.findLast((other) => maySend(sender, other))
  if (receiver === undefined) return

  const snapshot = wholeSnapshotOf(sender)
  act(receiver, () => install(receiver, snapshot))
}

function maySend(sender: Host, receiver: Host): boolean {
  const { index } = sender.member
  return sender !== receiver && sender.damage === undefined && index > 0 && index >= receiver.member.index
}

function wholeSnapshotOf(sender: Host): Snapshot {
  const { index, storage } = sender.member
  return { sender, index, chunks: chunksOf(storage.snapshot()) }
}

function install(host: Host, { sender, index, chunks }: Snapshot, sink?: SnapshotSink): void {
  const { checks } = host.trial
  const guarantee = 'a complete snapshot is accepted'
  host.note(`installs the snapshot of ${sender.name} at index ${index}`)
  host.releaseFiles()
  host.closings++

  try {
    const isAlive = survives(host, () => host.member.install(chunks, index, sink))
    if (!isAlive) {
      host.noteFault('crashes while it installs')
      return restart(host)
    }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error

    // A damaged member must notice that itself, because a backup has no receiver that would.
    return checks.demand(guarantee, false, () => `${host.name} refuses it: ${messageOf(error)}`)
  }

  checks.inForce.add(guarantee)
  checks.count('snapshots that were installed')
  host.durableIndex = index
  host.isPreparing = false
  host.confirmApplied()
  host.repeatAttempts()

  // The new files are intact, but a query may already have its result from the old ones.
  if (host.damage !== undefined) host.reads.clear()

  // A start does not check the staged parts, so the sender may have passed on a changed byte in them.
  if (sender.damage === 'bytes' && host.hasStagedParts) host.damage = 'bytes'
  else if (host.damage === 'bytes') host.damage = undefined
}

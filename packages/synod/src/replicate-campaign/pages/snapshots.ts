import { Malformed, messageOf } from '../../core/index.ts'
import type { Host } from './host.ts'
import { act, restart, survives } from './restarts.ts'
import { chunksOf } from './storage-driver.ts'
import { oneIn } from './trial.ts'

interface Snapshot {
  readonly sender: Host
  readonly index: number
  readonly chunks: readonly Uint8Array[]
}

/** Begins a snapshot, or reads a chunk of it. A member that is behind installs it when it is complete. */
export function readSnapshot(sender: Host, hosts: readonly Host[]): void {
  const { member, trial } = sender
  sender.snapshot ??= { source: member.storage.snapshot(), index: member.index, chunks: [] }
  const { source, index, chunks } = sender.snapshot

  const chunk = oneIn(trial, 3) ? undefined : source.next()
  if (chunk !== undefined) {
    chunks.push(Uint8Array.from(chunk))
    return
  }

  chunks.push(...chunksOf(source))
  sender.snapshot = undefined

  const receiver = hosts.find((host) => host.member.index < index)
  if (receiver !== undefined) act(receiver, () => install(receiver, { sender, index, chunks }))
}

/** Installs a whole snapshot now, if another member is ahead. Only that closes the files while their process lives on. */
export function receiveSnapshot(host: Host, hosts: readonly Host[]): void {
  const sender = hosts.find(({ member, damage }) => member.index > host.member.index && damage === undefined)
  if (sender === undefined) return

  const { index, storage } = sender.member
  install(host, { sender, index, chunks: chunksOf(storage.snapshot()) })
}

function install(host: Host, { sender, index, chunks }: Snapshot): void {
  const { checks } = host.trial
  const guarantee = 'the snapshot of an intact member is accepted'
  host.note(`installs the snapshot of ${sender.name} at index ${index}`)
  host.releaseFiles()
  host.closings++

  try {
    const isAlive = survives(host, () => host.member.install(chunks, index))
    if (!isAlive) {
      host.noteFault('crashes while it installs')
      return restart(host)
    }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error

    checks.demand(guarantee, sender.damage !== undefined, () => `${host.name} refuses it: ${messageOf(error)}`)
    return
  }

  checks.inForce.add(guarantee)
  checks.count('snapshots that were installed')
  host.durableIndex = index
  host.isPreparing = false
  host.repeatAttempts()

  // The new files are intact, but a query may already have its result from the old ones.
  if (host.damage !== undefined) host.reads.clear()
  host.damage = undefined
}

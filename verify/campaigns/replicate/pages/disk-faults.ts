/**
 * Writes and syncs that go wrong. Each fault begins some calls after it was chosen, and so strikes in the midst of the
 * member's work.
 *
 * @module
 */
import fs from 'node:fs'
import { dirname } from 'node:path'
import { choose } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { pageBytes } from '../../../../packages/synod/src/libsql/pages/file/page.ts'
import type { Host } from './host.ts'
import { replace } from './replace.ts'
import { oneIn } from './trial.ts'

const { openSync, writeSync } = fs

/** Another program takes the free space. The member can see that in advance, or only by a write that fails. */
export function fillDisk(host: Host): void {
  const { trial, volume } = host
  if (!host.mayMeet('full disks')) return

  host.damage = 'errors'
  host.noteFault('has a disk that is nearly full')
  if (oneIn(trial, 5)) volume.isFull = true
  else host.writeFault = { kind: 'full', writesLeft: someWrites(host) }
}

export function freeDisk(host: Host): void {
  host.volume.isFull = false
  if (host.writeFault?.kind === 'full') host.writeFault = undefined
}

export function garbleWrite(host: Host): void {
  if (!host.mayMeet('changed bytes')) return

  // A start needs neither file, so this does not justify a repair.
  host.damage = 'errors'
  host.writeFault = { kind: pick(host.trial.random, ['changed', 'lost'] as const), writesLeft: someWrites(host) }
}

function someWrites({ trial: { random } }: Host): number {
  return choose(random, pick(random, [1, 4, 30]))
}

export function failSync(host: Host): void {
  failSyncAfter(host, choose(host.trial.random, 5))
}

export function failSyncAfter(host: Host, successes: number): void {
  if (!host.mayMeet('failed syncs')) return

  host.damage = 'errors'
  host.noteFault('has a disk on which one of the next syncs fails')
  host.volume.syncsBeforeFailure = successes
}

/** Lets each member's `writeFault` take effect. Returns a function that ends this. */
export function interceptWrites(hosts: readonly Host[]): () => void {
  const owners = new Map<number, Host | undefined>()

  const open = (...parameters: Parameters<typeof openSync>): number => {
    const descriptor = openSync(...parameters)
    const directory = dirname(String(parameters[0]))
    const owner = hosts.find(({ volume }) => volume.path === directory)

    owners.set(descriptor, owner)
    return descriptor
  }

  const write = (descriptor: number, ...rest: [Uint8Array, number, number, number | null]): number => {
    const [buffer, offset, length, position] = rest
    const host = owners.get(descriptor)
    if (host === undefined || typeof position !== 'number') return writeSync(descriptor, ...rest)

    const bytes = withFault(host, descriptor, buffer.subarray(offset, offset + length), position)
    if (bytes === undefined) return length

    host.volume.noteWrite(descriptor, position, bytes.length)
    return writeSync(descriptor, bytes, 0, bytes.length, position)
  }
  return replace(fs, { openSync: open, writeSync: write })
}

/** Returns what reaches the file, if anything. */
function withFault(host: Host, descriptor: number, bytes: Uint8Array, position: number): Uint8Array | undefined {
  const { writeFault: fault, trial } = host
  if (fault === undefined) return bytes

  const { size, nlink: names } = fs.fstatSync(descriptor)
  const isSpill = descriptor === host.member.pageStorage['file'].spill
  const isTemporary = isSpill ? fault.sparesFrames !== true : names === 0
  const isAffected = fault.kind === 'full' ? position + bytes.length > size : isTemporary
  if (!isAffected || fault.writesLeft-- > 0) return bytes

  if (fault.kind === 'full') {
    // The last free block takes the beginning of a longer write.
    if (fault.writesLeft === -1 && bytes.length > pageBytes) return bytes.subarray(0, pageBytes)

    trial.checks.count('writes that a full disk failed')
    throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
  }

  host.writeFault = undefined
  host.noteFault(`has a ${fault.kind} write to ${isSpill ? 'its spill file' : 'a scratch file'}, at ${position}`)
  trial.checks.count(isSpill ? 'wrong writes to the spill file' : 'wrong writes to a scratch file')

  // The end of a page is where its rows are.
  const changedAt = bytes.length - 100
  return fault.kind === 'lost' ? undefined : Uint8Array.from(bytes, (byte, at) => (at === changedAt ? byte ^ 2 : byte))
}

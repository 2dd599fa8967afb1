/**
 * SQLite's locks on a member's files, which its process can lose.
 *
 * @module
 */
import fs from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import type { Host } from './host.ts'
import { replace } from './replace.ts'

const { readFileSync } = fs

/** Where Linux describes each descriptor of this process, with its locks. */
const descriptorsFolder = '/proc/self/fdinfo'

/** A process loses its locks on a file when it closes any descriptor of it, as after copying it. This damages nothing. */
export function loseLocks(host: Host): void {
  if (!host.mayMeet('lost WALs')) return

  host.closeOutsideReader()
  host.hasLostLocks = true
  host.noteFault('has lost all locks')
  host.trial.checks.count('lost locks')
  for (const suffix of ['', '-shm']) releaseLocksOn(host.member.path + suffix)
}

export function releaseLocksOn(path: string): void {
  fs.closeSync(fs.openSync(path, 'r'))
}

/** A member that has had time to notice the loss of its locks must hold one again, if it has room for a new WAL. */
export function checkLocks({ member, trial, name, isBusy, volume }: Host): void {
  if (!trial.plan.writesIndex || isBusy || member.pages.isRunning || volume.isFull) return

  trial.clock.advance(1000)
  member.files.verify?.()

  const isLocked = hasLockOn(member.path)
  trial.checks.demand('a member regains its locks', isLocked, () => `${name} has no lock on its database`)
}

/** It is always true where /proc does not show locks, because a member cannot notice their loss there. */
export function hasLockOn(path: string): boolean {
  if (!fs.existsSync(descriptorsFolder)) return true
  const lockLine = new RegExp(`^lock:.*:${fs.statSync(path).ino} `, 'm')

  return fs.readdirSync(descriptorsFolder).some((descriptor) => {
    try {
      return lockLine.test(readFileSync(join(descriptorsFolder, descriptor), 'latin1'))
    } catch (error) {
      // Another thread has closed it meanwhile.
      if (isError(error) && 'code' in error && error.code === 'ENOENT') return false
      throw error
    }
  })
}

/**
 * The other programs run within this process, so Linux's list of all locks would not have theirs. This replaces it with
 * one that does. Returns a function that undoes that.
 */
export function showOutsideLocks(hosts: readonly Host[]): () => void {
  const lineOf = ({ member }: Host): string => `1: POSIX ADVISORY READ 0 00:00:${fs.statSync(member.path).ino} 0 EOF\n`
  const listLocks = (): string => {
    const withReader = hosts.filter(({ outsideReader }) => outsideReader !== undefined)
    return withReader.map(lineOf).join('')
  }

  const read = (...parameters: Parameters<typeof readFileSync>): unknown =>
    parameters[0] === '/proc/locks' ? listLocks() : readFileSync(...parameters)
  return replace(fs, { readFileSync: read })
}

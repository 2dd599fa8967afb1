/**
 * Syncs, stops, crashes and power failures, and what a member must find when it starts again.
 *
 * @module
 */
import { choose, isError, messageOf } from 'synod/internal/core'
import { StorageFailure } from 'synod/internal/machine'
import { pick } from 'synod/internal/simulator'
import { Violation } from '../guarantees.ts'
import type { Host } from './host.ts'
import { lookAfterCrash } from './other-programs.ts'
import { recordsAt } from './storage-driver.ts'
import { demandEqual, oneIn } from './trial.ts'

export function sync(host: Host): void {
  const { member, closings } = host
  const { index } = member

  member.save()
  member.files.sync((error) => {
    // The closed descriptor's number could have belonged to another file.
    if (messageOf(error).includes('EBADF')) host.backgroundError = error
    if (host.closings !== closings) return

    if (error === undefined) host.durableIndex = Math.max(host.durableIndex, index)
    else host.backgroundError = error
  })
}

/** Runs one of a member's actions. If that fails, the member stops, and starts again. */
export function act(host: Host, action: (host: Host) => void): void {
  try {
    if (host.backgroundError !== undefined) throw host.backgroundError
    if (!host.volume.hasDeadProcess) action(host)
  } catch (error) {
    // Nobody sees what a dead process does.
    if (!host.volume.hasDeadProcess) return stopFor(host, error)
  }
  if (!host.volume.hasDeadProcess) return

  host.noteFault('crashes at a sync or a rename')
  host.trial.checks.count('crashes within other work')
  restart(host)
}

function stopFor(host: Host, error: unknown): void {
  demandDamage(host, error)
  host.trial.checks.count('damaged members that stopped')
  host.note(`stops: ${messageOf(error)}`)
  restart(host)
}

/** Lets the process die at one of its next syncs or renames, as in the middle of a move to other files. */
export function scheduleDeath({ volume, trial }: Host): void {
  volume.callsLeft = pick(trial.random, [0, 0, 1, 2])
}

/** Throws unless damage to the member's own files explains why it cannot go on. */
function demandDamage(host: Host, error: unknown): void {
  if (error instanceof Violation) throw error

  const isExplained =
    error instanceof StorageFailure ? host.damage !== undefined : host.hasChangedBytes && isDamagedCopy(error)
  const details = (): string => `${host.name} has failed with ${isError(error) ? error.stack : messageOf(error)}`
  host.trial.checks.demand('only a damaged member stops or needs a repair', isExplained, details)
}

/** That fails only the snapshot for which the pages were put aside. */
function isDamagedCopy(error: unknown): boolean {
  return messageOf(error).includes('-aside does not match its checksum')
}

/** Sometimes kills the process at one of the syncs or renames of `work`. Returns false if it did. */
export function survives(host: Host, work: () => void, diesOneIn = 3): boolean {
  const { volume, trial } = host
  volume.callsLeft = oneIn(trial, diesOneIn) ? choose(trial.random, 9) : Infinity

  try {
    work()
  } catch (error) {
    if (!volume.hasDeadProcess) {
      volume.callsLeft = Infinity
      throw error
    }
  }

  const isAlive = !volume.hasDeadProcess
  volume.callsLeft = Infinity
  if (!isAlive) trial.checks.count('crashes within a start, a stop or an installation')
  return isAlive
}

export function stop(host: Host): void {
  host.noteFault('is stopped')
  host.closings++

  if (oneIn(host.trial, 2)) host.releaseFiles()
  survives(host, () => host.member.stop())
  restart(host)
}

/** The process lives on, so the syncs and the statements of the old storage end while the new one runs. */
export function reopen(host: Host): void {
  if (host.damage !== undefined) return stop(host)

  host.noteFault('is closed, and opened again by its process')
  host.trial.checks.count('storages that their process opened again')
  host.closings++
  host.releaseFiles()

  host.member.stop()
  if (host.volume.hasDeadProcess) return

  host.forgetStorage()
  host.member.start()
  noteStart(host)
}

export function crash(host: Host): void {
  const { member, trial } = host
  const { checks } = trial
  host.noteFault(`crashes at index ${member.index}`)

  const losesPower = oneIn(trial, 2)
  if (losesPower) {
    const isWriting = member.pages.isRunning
    if (isWriting) checks.count('power failures during a write on a thread')
    if (host.isBusy && !isWriting) checks.count('power failures during a checkpoint')
    if (host.reads.size > 0) checks.count('power failures with an open view')
    if (host.hasStagedParts) checks.count('power failures with staged parts')
  }

  if (losesPower || host.outsideReader === undefined || host.damage !== undefined) return restart(host, losesPower)
  restartBesideReader(host)
}

/** Another program outlives the member's process, and still has its WAL open. */
function restartBesideReader(host: Host): void {
  host.abandonOutsideReader()
  host.endProcess()
  host.member.start()
  noteStart(host)
}

/** Ends the member's process, and starts another. */
export function restart(host: Host, losesPower: boolean = oneIn(host.trial, 2)): void {
  const { member } = host
  host.endProcess()
  if (losesPower) losePower(host)
  if (oneIn(host.trial, 2)) lookAfterCrash(host)

  try {
    const hasStarted = survives(host, () => member.start())
    if (!hasStarted) {
      host.noteFault('crashes while it starts')
      return restart(host)
    }
  } catch (error) {
    // The undo log takes back whatever has happened to the WAL, unless another program could read that.
    const isWalHidden = host.damage === 'wal' && host.trial.plan.writesIndex
    if (isWalHidden) host.damage = undefined

    demandDamage(host, error)
    host.note(`cannot start: ${messageOf(error)}`)
    host.trial.checks.count('damaged members that were repaired')
    return startEmpty(host)
  }

  noteStart(host)
}

function noteStart(host: Host): void {
  host.note(`starts at index ${host.member.index}`)
  checkProgress(host)
  host.hasLostPower = false
  host.isAheadOfUndoLog = false

  // A start checks or replaces all files but the staged parts.
  if (host.damage !== 'byte' || !host.hasStagedParts) host.damage = undefined
}

function losePower(host: Host): void {
  const { random, checks } = host.trial
  host.noteFault('loses power')
  host.hasLostPower = true
  checks.count('power failures')

  host.volume.losePower(random)
  if (host.isAheadOfUndoLog) host.damage ??= 'undo'
}

function checkProgress(host: Host): void {
  const { member, name, durableIndex, trial } = host
  const guarantee = 'a restart finds all that was synced'

  // A damaged bookmark at the end of the undo log looks like one whose write was interrupted.
  const hasAll = member.index >= durableIndex || host.damage === 'byte'
  trial.checks.demand(
    guarantee,
    hasAll,
    () => `${name} starts at index ${member.index}, but had synced ${durableIndex}`,
  )
  host.durableIndex = member.index
  if (member.index === 0) return

  const found = member.files.saved()?.records
  demandEqual(trial, guarantee, { subject: `the bookmark of ${name}`, found, expected: recordsAt(member.index) })
}

/** Replaces the member's directory with an empty one, as a repair does. The log or a snapshot then fills it. */
export function startEmpty(host: Host): void {
  const { member, volume, trial } = host
  const { firstSnapshot } = trial.log

  host.endProcess()
  volume.wipe()
  member.start()
  if (firstSnapshot !== undefined) member.install(firstSnapshot, 1)

  host.damage = undefined
  host.isAheadOfUndoLog = false
  host.durableIndex = member.index
}

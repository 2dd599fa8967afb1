/**
 * The parts of an episode. Each takes the steps that bring one member into a certain state.
 *
 * @module
 */
import { choose, present } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { freeDisk } from './disk-faults.ts'
import type { Host, Prescription } from './host.ts'
import { newClient } from './jobs.ts'
import { beginReadTransaction, beginSlowQuery, checkData, continueRead } from './reads.ts'
import { act, restart, sync } from './restarts.ts'
import { firstScript, scriptOf, scriptOfLongValues } from './scripts.ts'
import { scriptOfTemporaryObjects, type Script } from './scripts.ts'
import { beginSessionRead, checkSession } from './session-reads.ts'
import { beginSnapshot, receiveSnapshot } from './snapshots.ts'
import type { Steps } from './steps.ts'
import { catchUp, discardDraft, giveUpClient, send, work } from './transactions.ts'
import { oneIn } from './trial.ts'

export type Scene = (host: Host, hosts: readonly Host[]) => Steps

/** A scene gives up on its goal after this many steps, because a fault may have put it out of reach. */
const attemptsMax = 40

// Building blocks

function* repeatUntil(host: Host, isReached: () => boolean, action: (host: Host) => void): Steps {
  for (let left = attemptsMax; left > 0 && !isReached(); left--) {
    act(host, action)
    yield
  }
}

/** Turns an action into a scene. No time passes before the next one. */
export function sceneOf(action: (host: Host, hosts: readonly Host[]) => void): Scene {
  return function* (host, hosts) {
    act(host, () => action(host, hosts))
    yield* []
  }
}

export function endSyncs({ volume }: Host): void {
  for (const end of volume.syncs.splice(0)) end()
}

/** A write may wait for a statement that does not stop, or for a checkpoint that is far behind. */
function unblock(host: Host): void {
  const { member, isBusy } = host
  const { isFarBehind } = member.pageStorage['checkpoints']

  if (isFarBehind) endSomeSync(host)
  if (isFarBehind || isBusy) member.files.verify?.()
}

/** Gets the member's transactions into the log, and applies all of that. */
export function* finishWork(host: Host): Steps {
  const { member, trial } = host
  const hasJobs = (): boolean => host.attempts.length + host.waiting.length > 0
  const isIdle = (): boolean => !hasJobs() && member.index === trial.log.entries.length

  yield* repeatUntil(host, isIdle, () => {
    if (host.attempts.at(-1)?.ended === undefined && hasJobs()) work(host)
    if (hasJobs() || host.isBusy) unblock(host)
    send(host)
    catchUp(host, trial.log.entries.length)
  })
}

/** Works on a new transaction until `isReached`. */
function* write(host: Host, prescription: Prescription, isReached: () => boolean): Steps {
  // No transaction can follow a large one that is pending.
  if (host.attempts.some(({ ended }) => (ended?.run.pages?.parts ?? 0) > 0)) return

  host.prescription = prescription
  yield* repeatUntil(
    host,
    () => host.prescription === undefined && isReached(),
    () => {
      unblock(host)
      work(host)
    },
  )
  host.prescription = undefined
}

export function* makePendingCommit(host: Host, script: Script = scriptOfLongValues(host.trial.random)): Steps {
  const hasEnded = (): boolean => host.attempts.every(({ ended }) => ended !== undefined)
  yield* write(host, { script }, hasEnded)
}

export function* commit(host: Host, script?: Script): Steps {
  yield* makePendingCommit(host, script)
  yield* finishWork(host)
}

/** Lets the member run a checkpoint, as far as it can. */
export function* idle(host: Host): Steps {
  for (let round = 0; round < 4; round++) {
    act(host, ({ member }) => member.save())
    act(host, ({ member }) => member.idle())
    act(host, endSyncs)
    yield
  }
}

// States

export function* startAgain(host: Host): Steps {
  act(host, () => restart(host, false))
  yield* finishWork(host)
}

/** A checkpoint has its horizon, but waits for a read of an earlier state. */
export function* obstructCheckpoint(host: Host): Steps {
  yield* keepEarlierView(host)
  act(host, ({ member }) => member.idle())
}

/** A checkpoint waits for its sync of the undo log. */
export function* beginCheckpoint(host: Host): Steps {
  yield* commit(host)
  if (!oneIn(host.trial, 3)) act(host, ({ member }) => member.save())
  act(host, ({ member }) => member.idle())
}

/** A checkpoint has overwritten some pages of the database file, and has yet to write the others. */
export function* copyPartly(host: Host): Steps {
  yield* beginCheckpoint(host)
  yield* repeatUntil(host, () => host.isCopying || host.checkpoint === undefined, endSomeSync)
}

/** The database file has pages that are not synced. */
export function* finishCheckpoint(host: Host): Steps {
  yield* commit(host)
  yield* completeCheckpoints(host)
}

/** The database file gets all applied pages, unless a read is in the way. */
export function* completeCheckpoints(host: Host): Steps {
  const isComplete = (): boolean => host.member.pageStorage['checkpoints'].backlog === 0

  yield* repeatUntil(host, isComplete, ({ member }) => {
    member.pageStorage['checkpoints'].request()
    endSomeSync(host)
  })
}

function endSomeSync({ volume, trial }: Host): void {
  if (volume.syncs.length > 0) volume.syncs.splice(choose(trial.random, volume.syncs.length), 1)[0]?.()
}

/** Some of the syncs end, in any order. Checkpoints and new undo logs go on as far as that lets them. */
export function* passTime(host: Host): Steps {
  for (let left = pick(host.trial.random, [1, 2, 4, 8]); left > 0; left--) {
    act(host, endSomeSync)
    yield
  }
}

export function* keepEarlierView(host: Host): Steps {
  act(host, beginReadTransaction)
  if (oneIn(host.trial, 2)) act(host, continueRead)
  yield* commit(host)
}

export function* writeBesideSnapshot(host: Host): Steps {
  act(host, beginSnapshot)
  yield* commit(host)
}

export function* beginSync(host: Host): Steps {
  yield* commit(host)
  act(host, sync)
}

/** A sync has renamed its new undo log, and waits for the directory. */
export function* renameUndoLog(host: Host): Steps {
  const currentLog = (): unknown => host.member.pageStorage['durable']?.['log']
  const previousLog = currentLog()

  yield* beginSync(host)
  yield* repeatUntil(host, () => currentLog() !== previousLog, endSomeSync)
}

/** The syncs that are pending now take longer than a commit with its checkpoint. */
export function* checkpointBesideSlowSyncs(host: Host): Steps {
  const { syncs } = host.volume
  const slowSyncs = syncs.splice(0)

  yield* finishCheckpoint(host)
  syncs.unshift(...slowSyncs)
}

export function* startSlowWrite(host: Host): Steps {
  const { random } = host.trial
  yield* startOnThread(host, { script: scriptOfLongValues(random), milliseconds: pick(random, [100, 6000]) })
}

/** If it does not stop, the member ends its thread. */
export function* startEndlessWrite(host: Host): Steps {
  yield* startOnThread(host, { script: scriptOfLongValues(host.trial.random), milliseconds: 6000 })
}

/** Ends as soon as the script's last statement runs. */
function* startOnThread(host: Host, prescription: Prescription): Steps {
  if (!host.trial.plan.hasThreads) return yield* makePendingCommit(host, prescription.script)

  const isRunning = (): boolean => host.slowWrite === undefined && host.hasStatementOnThread
  const hasEnded = (): boolean => host.attempts.every(({ ended }) => ended !== undefined)
  yield* write(host, prescription, () => isRunning() || hasEnded())
}

/** A new client begins some reads, and then creates temporary objects. */
export function* createTemporaryObjects(host: Host): Steps {
  const { trial } = host
  act(host, giveUpClient)
  host.client = newClient(host)
  act(host, beginSessionRead)

  const script = present(firstScript(trial.plan), 'the theme has a setup')
  yield* oneIn(trial, 3) ? makePendingCommit(host, script) : startOnThread(host, { script, milliseconds: 0 })
  yield* finishWork(host)
}

/** A commit that has changed a temporary object is undone. */
export function* loseTemporaryObjects(host: Host): Steps {
  yield* createTemporaryObjects(host)
  yield* makePendingCommit(host, scriptOf('single', ['INSERT INTO notes (note) VALUES (0)']))
  act(host, discardDraft)
}

export function* useTemporaryObjects(host: Host): Steps {
  const script = scriptOfTemporaryObjects(host.trial.random)
  yield* oneIn(host.trial, 4) ? makePendingCommit(host, script) : startOnThread(host, { script, milliseconds: 60 })
}

export function* startSlowQuery(host: Host): Steps {
  act(host, beginSlowQuery)
  act(host, beginReadTransaction)
  yield* repeatUntil(host, () => host.hasStatementOnThread || host.reads.size === 0, continueRead)
}

/** `host` applies the next part of the maker's large transaction, and may sync it. */
export function* stagePart(maker: Host, host: Host): Steps {
  const { random, log } = maker.trial
  act(maker, send)
  yield* repeatUntil(
    host,
    () => host.member.index === log.entries.length,
    () => catchUp(host, log.entries.length),
  )

  if (oneIn(maker.trial, 3)) return
  act(host, sync)
  for (let left = pick(random, [0, 4, 4]); left > 0; left--) {
    act(host, endSyncs)
    yield
  }
}

export function* fallBehind(host: Host, hosts: readonly Host[]): Steps {
  yield* commitElsewhere(host, hosts, undefined)
}

function* commitElsewhere(host: Host, hosts: readonly Host[], script: Script | undefined): Steps {
  const others = hosts.filter((other) => other !== host)
  const rival = pick(host.trial.random, others)

  yield* finishWork(rival)
  yield* commit(rival, script)
}

// Faults

/** Another member's write undoes the draft, and has to wait for a statement on the thread. */
export function* overtake(host: Host, hosts: readonly Host[], script?: Script): Steps {
  yield* commitElsewhere(host, hosts, script)

  const { log, clock } = host.trial
  const hasCaughtUp = (): boolean => host.member.index === log.entries.length

  yield* repeatUntil(host, hasCaughtUp, ({ member }) => {
    catchUp(host, Infinity)
    if (hasCaughtUp()) return

    // The member ends the thread once it has waited for long enough.
    clock.advance(400)
    member.files.verify?.()
    endSyncs(host)
  })
}

export function* takeSnapshot(host: Host, hosts: readonly Host[]): Steps {
  for (const other of hosts) if (other !== host) act(other, () => catchUp(other, Infinity))
  yield* sceneOf(receiveSnapshot)(host, hosts)
}

// Consequences

export function* read(host: Host): Steps {
  act(host, checkData)
  yield* finishReads(host)
}

export function* finishReads(host: Host): Steps {
  yield* repeatUntil(host, () => host.reads.size === 0, continueRead)
}

/** The client asks at once, and again when its statement on the thread has ended. */
export function* readSession(host: Host): Steps {
  act(host, checkSession)
  yield* repeatUntil(host, () => !host.member.pages.isRunning, endSyncs)
  act(host, checkSession)
}

export function* finishSyncs(host: Host): Steps {
  act(host, endSyncs)
  yield
}

export function* writeAsNewClient(host: Host): Steps {
  act(host, giveUpClient)
  yield* commit(host)
}

/** All members apply what has happened, and show their data. The next episode then begins without damage. */
export function* recover(maker: Host, hosts: readonly Host[]): Steps {
  for (const host of hosts) {
    freeDisk(host)
    if (!host.volume.hasDeadProcess) host.volume.callsLeft = Infinity
  }
  yield* finishWork(maker)

  for (const host of hosts) {
    act(host, endSyncs)
    if (host !== maker && oneIn(host.trial, 2)) continue

    yield* finishWork(host)
    yield* read(host)
  }
  for (const host of hosts) if (host.damage !== undefined) act(host, () => restart(host))
}

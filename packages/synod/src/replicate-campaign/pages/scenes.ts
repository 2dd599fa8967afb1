/**
 * The parts of an episode. Each takes the steps that bring one member into a certain state.
 *
 * @module
 */
import { choose } from '../../core/index.ts'
import { pick } from '../../simulator/index.ts'
import type { Host, Prescription } from './host.ts'
import { toggleOutsideReader } from './other-programs.ts'
import { beginReadTransaction, beginSlowQuery, checkData, continueRead } from './reads.ts'
import { act, restart, sync } from './restarts.ts'
import { largeScript, scriptOfLongValues, type Script } from './scripts.ts'
import { beginSnapshot, receiveSnapshot } from './snapshots.ts'
import type { Steps } from './steps.ts'
import { catchUp, giveUpClient, mayWrite, send, work } from './transactions.ts'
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
  // oxlint-disable-next-line require-yield -- It only has to fit among the scenes that pause.
  return function* (host, hosts) {
    act(host, () => action(host, hosts))
  }
}

export function endSyncs({ volume }: Host): void {
  for (const end of volume.syncs.splice(0)) end()
}

/** Gets the member's transactions into the log, and applies all of that. */
export function* finishWork(host: Host): Steps {
  const { member, trial } = host
  const hasJobs = (): boolean => host.attempts.length + host.waiting.length > 0
  const isIdle = (): boolean => !hasJobs() && member.index === trial.log.entries.length

  yield* repeatUntil(host, isIdle, () => {
    if (host.isBusy) endSyncs(host)
    if (host.attempts.at(-1)?.ended === undefined && hasJobs()) work(host)
    send(host)
    catchUp(host, trial.log.entries.length)
  })
}

/** Works on a new transaction until `isReached`. */
function* write(host: Host, prescription: Prescription, isReached: () => boolean): Steps {
  host.prescription = prescription
  yield* repeatUntil(
    host,
    () => !mayWrite(host) || (host.prescription === undefined && isReached()),
    () => {
      if (host.isBusy) endSyncs(host)
      work(host)
    },
  )
  host.prescription = undefined
}

export function* makePendingCommit(host: Host, script: Script = scriptOfLongValues(host.trial.random)): Steps {
  const hasEnded = (): boolean => host.attempts.every(({ ended }) => ended !== undefined)
  yield* write(host, { script }, hasEnded)
}

export function* commit(host: Host): Steps {
  yield* makePendingCommit(host)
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

/** After this, another program's checkpoint can copy some frames. */
export function* obstructCheckpoint(host: Host): Steps {
  yield* commit(host)
  if (host.outsideReader === undefined) act(host, toggleOutsideReader)

  if (oneIn(host.trial, 2)) yield* commit(host)
  yield* idle(host)
  if (!oneIn(host.trial, 3)) host.closeOutsideReader()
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

export function* startSlowWrite(host: Host): Steps {
  const { plan, random } = host.trial
  if (plan.shareOnThread === 0) return

  const prescription = { script: scriptOfLongValues(random), milliseconds: pick(random, [100, 6000]) }

  yield* write(host, prescription, () => host.member.pages.isRunning && host.hasStatementOnThread)
}

export function* startSlowQuery(host: Host): Steps {
  act(host, beginSlowQuery)
  act(host, beginReadTransaction)
  yield* repeatUntil(host, () => host.hasStatementOnThread || host.reads.size === 0, continueRead)
}

/** `host` applies some parts of the maker's large transaction, or none. */
export function* stageParts(maker: Host, host: Host): Steps {
  const { random, log } = maker.trial
  yield* makePendingCommit(maker, largeScript(random))

  for (let left = choose(random, 5); left > 0; left--) act(maker, send)
  yield* repeatUntil(
    host,
    () => host.member.index === log.entries.length,
    () => catchUp(host, log.entries.length),
  )

  if (oneIn(maker.trial, 3)) return
  act(host, sync)
  for (let left = pick(random, [0, 3, 3]); left > 0; left--) {
    act(host, endSyncs)
    yield
  }
}

// Faults

/** Another member's write undoes the draft, and has to wait for a statement on the thread. */
export function* overtake(host: Host, hosts: readonly Host[]): Steps {
  const others = hosts.filter((other) => other !== host)
  const rival = pick(host.trial.random, others)
  yield* finishWork(rival)
  yield* commit(rival)

  const { log, clock } = host.trial
  const hasCaughtUp = (): boolean => host.member.index === log.entries.length

  yield* repeatUntil(host, hasCaughtUp, ({ member }) => {
    catchUp(host, Infinity)
    if (hasCaughtUp()) return

    // The member copies its database once it has waited for long enough.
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
  yield* repeatUntil(host, () => host.reads.size === 0, continueRead)
}

export function* writeAsNewClient(host: Host): Steps {
  act(host, giveUpClient)
  yield* commit(host)
}

/** All members apply what has happened, and show their data. The next episode then begins without damage. */
export function* recover(maker: Host, hosts: readonly Host[]): Steps {
  yield* finishWork(maker)

  for (const host of hosts) {
    act(host, endSyncs)
    if (host !== maker && oneIn(host.trial, 2)) continue

    yield* finishWork(host)
    yield* read(host)
  }
  for (const host of hosts) if (host.damage !== undefined) act(host, () => restart(host))
}

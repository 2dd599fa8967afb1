/**
 * An episode leads one member into several rare states at once, strikes it, and then looks at the effects. Random steps
 * would need hours for most of these combinations.
 *
 * @module
 */
import { choose } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { changeAllValues, changeAnyByte, changeValue } from './changed-bytes.ts'
import type { Host } from './host.ts'
import { checkLocks, loseLocks } from './locks.ts'
import { overtakeOpenReads } from './open-reads.ts'
import { beginOperatorQuery } from './operator-queries.ts'
import { loseWal, loseWalUnderProgram, replaceDatabase, runOutsideCheckpoint } from './other-programs.ts'
import type { Accident, PagesPlan } from './plan.ts'
import { invalidateSharedReader } from './reads.ts'
import { crash, reopen, restart, scheduleDeath, stop, sync } from './restarts.ts'
import {
  beginSync,
  commit,
  copyPartly,
  createTemporaryObjects,
  endSyncs,
  fallBehind,
  finishReads,
  finishSyncs,
  finishWork,
  growTable,
  idle,
  keepEarlierView,
  loseLocksOnFullDisk,
  loseTemporaryObjects,
  makePendingCommit,
  obstructCheckpoint,
  overtake,
  overtakeOutsideCheckpoint,
  read,
  readAfterOthersWrite,
  readSession,
  recover,
  sceneOf,
  shrinkTable,
  stagePart,
  startAgain,
  startEndlessWrite,
  startSlowQuery,
  startSlowWrite,
  takeSnapshot,
  useTemporaryObjects,
  writeAsNewClient,
  writeBesideSnapshot,
  type Scene,
} from './scenes.ts'
import { insertPages, largeScript, rebuildScript, scriptOf } from './scripts.ts'
import { beginSessionRead } from './session-reads.ts'
import { finishSnapshot, readSnapshot, sendSnapshot } from './snapshots.ts'
import type { Steps } from './steps.ts'
import { discardDraft, failCalls } from './transactions.ts'
import { oneIn } from './trial.ts'

/** The choices of an episode. Each fault has its own, because it needs other states, and shows in other ways. */
interface Recipe {
  /** Whether the fault may strike another member than the one that makes the transactions. */
  readonly strikesAnyMember?: boolean
  /** One of these comes first. */
  readonly files: readonly ((host: Host, hosts: readonly Host[], maker: Host) => Steps)[]
  /** All of these follow. */
  readonly certainWork?: readonly Scene[]
  /** Each of these follows with a chance of one half. */
  readonly work: readonly Scene[]
  readonly faults: readonly Scene[]
  /** One to three of these follow the fault. */
  readonly consequences: readonly Scene[]
}

export function* playEpisode(maker: Host, hosts: readonly Host[]): Steps {
  const { trial } = maker
  const { plan, random } = trial
  const recipe = pick(random, recipesOf(plan))
  const host = recipe.strikesAnyMember === true ? pick(random, hosts) : maker

  yield* finishWork(maker)
  yield* pick(random, recipe.files)(host, hosts, maker)

  for (const scene of recipe.certainWork ?? []) yield* scene(host, hosts)
  for (const scene of recipe.work) if (oneIn(trial, 2)) yield* scene(host, hosts)
  yield* pick(random, recipe.faults)(host, hosts)
  for (let left = 1 + choose(random, 3); left > 0; left--) yield* pick(random, recipe.consequences)(host, hosts)

  yield* recover(maker, hosts)
  trial.checks.count('episodes')
}

function repeated(recipe: Recipe, times: number): Recipe[] {
  return Array.from({ length: times }, () => recipe)
}

/** A recipe that occurs twice is chosen twice as often. */
function recipesOf({ hasLargeTransactions, accidents, writesIndex, theme }: PagesPlan): readonly Recipe[] {
  if (theme !== undefined) return [session]
  if (hasLargeTransactions && writesIndex) return [stagedParts]
  if (hasLargeTransactions) return [stagedParts, closing, death, death, outsideCheckpoint]
  if (!writesIndex && accidents.includes('lost WALs')) return [lostWal, lostWalInSlowerWay, replacedFile]

  if (accidents.length > 0) return accidents.flatMap((accident) => recipesOfAccidents[accident])
  return [closing, closing, closingUnderWrite, closingUnderWrite, closingUnderSync, checkpoint, checkpoint, openReads]
}

const commits = (host: Host): Steps => commit(host)
const leavesPending = (host: Host): Steps => makePendingCommit(host)
const mayLeaveLargePending = (host: Host): Steps =>
  oneIn(host.trial, 3) ? makePendingCommit(host, largeScript(host.trial.random)) : leavesPending(host)

const isOvertaken: Scene = (host, hosts) => overtake(host, hosts)
const crashes = sceneOf(crash)
const losesPower = sceneOf((host) => restart(host, true))
const servesOperator = sceneOf(beginOperatorQuery)
const anyFiles = [commits, idle, startAgain, obstructCheckpoint]

// Without an accident

/** The files are closed or replaced under work in progress. */
const closing: Recipe = {
  files: anyFiles,
  work: [keepEarlierView, beginSync, leavesPending, servesOperator, startSlowWrite],
  faults: [crashes, sceneOf(stop), sceneOf(reopen), sceneOf(discardDraft), takeSnapshot, isOvertaken],
  consequences: [read, sceneOf(endSyncs), commits, writeAsNewClient, crashes],
}

/** A write on the thread cannot be interrupted, so the member has to leave it behind with the old files. */
const closingUnderWrite: Recipe = {
  files: [commits, idle, idle],
  certainWork: [startEndlessWrite],
  work: [sceneOf(scheduleDeath)],
  faults: [sceneOf(stop), sceneOf(reopen), takeSnapshot, isOvertaken, isOvertaken],
  consequences: [read, commits, losesPower],
}

/** A sync outlives the descriptors with which it has begun. */
const closingUnderSync: Recipe = {
  files: [idle, beginSync],
  certainWork: [fallBehind, sceneOf(sync)],
  work: [],
  faults: [sceneOf(reopen), takeSnapshot],
  consequences: [finishSyncs, finishSyncs, commits, losesPower],
}

/** The process dies with commits in its WAL that were never replicated, and another program may find them. */
const death: Recipe = {
  files: [startAgain, commits],
  certainWork: [mayLeaveLargePending],
  work: [leavesPending],
  faults: [sceneOf((host) => restart(host, false))],
  consequences: [read],
}

const checkpoint: Recipe = {
  files: [keepEarlierView, keepEarlierView, obstructCheckpoint],
  work: [sceneOf(readSnapshot), keepEarlierView, leavesPending, startSlowQuery, sceneOf(scheduleDeath)],
  faults: [idle],
  consequences: [read, read, commits, crashes],
}

const openReads: Recipe = {
  files: [commits, idle],
  work: [],
  faults: [overtakeOpenReads],
  consequences: [read],
}

/** A transaction that uses temporary objects is mostly undone, and its client goes on at once. */
const session: Recipe = {
  files: [createTemporaryObjects, loseTemporaryObjects],
  certainWork: [useTemporaryObjects],
  work: [sceneOf(beginSessionRead)],
  faults: [sceneOf(discardDraft), sceneOf(failCalls), sceneOf(failCalls), isOvertaken, finishWork],
  consequences: [readSession, readSession, readSession, finishWork, finishReads],
}

/** A large transaction is expensive, so a fault strikes one of the other members after each of its first parts. */
function* stageParts(host: Host, hosts: readonly Host[], maker: Host): Steps {
  const { random } = maker.trial
  const followers = hosts.filter((other) => other !== maker)
  const faults = [losesPower, losesPower, crashes, sceneOf(sendSnapshot), takeSnapshot]
  yield* makePendingCommit(maker, largeScript(random))

  for (let left = pick(random, [0, 2, 4, 4]); left > 0; left--) {
    const follower = pick(random, followers)
    yield* stagePart(maker, follower)
    yield* pick(random, faults)(follower, followers)
  }
  if (!oneIn(maker.trial, 5)) yield* stagePart(maker, host)
}

const stagedParts: Recipe = {
  strikesAnyMember: true,
  files: [stageParts],
  work: [],
  faults: [
    losesPower,
    losesPower,
    crashes,
    sceneOf(sendSnapshot),
    takeSnapshot,
    sceneOf(changeAnyByte),
    sceneOf(changeAnyByte),
    sceneOf(loseWal),
  ],
  consequences: [read, read, read, sceneOf(runOutsideCheckpoint), crashes],
}

// With an accident

const changedBytes: Recipe = {
  files: [...anyFiles, idle],
  // After another member's write, SQLite no longer has the intact pages in its cache.
  work: [writeBesideSnapshot, isOvertaken, isOvertaken],
  faults: [sceneOf(changeValue), sceneOf(changeAllValues), sceneOf(changeAnyByte)],
  consequences: [commits, commits, commits, sceneOf(finishSnapshot), sceneOf(finishSnapshot), crashes],
}

/** It leaves the existing pages of long values as they are. */
const losesCache: Scene = (host, hosts) => overtake(host, hosts, scriptOf('single', [insertPages(1)]))

/** The member writes on top of a damaged page, or copies it. */
const changedSource: Recipe = {
  files: [commits, idle, copyPartly, copyPartly],
  certainWork: [losesCache],
  work: [],
  faults: [sceneOf(changeAllValues)],
  consequences: [
    (host) => commit(host, scriptOf('single', ["UPDATE t SET v = '3' || substr(v, 2)"])),
    (host) => commit(host, rebuildScript),
  ],
}

const changedLargeTable: Recipe = {
  files: [growTable],
  certainWork: [losesCache],
  work: [],
  faults: [sceneOf(changeValue)],
  consequences: [shrinkTable],
}

const lostWal: Recipe = {
  files: [...anyFiles, idle],
  work: [
    leavesPending,
    (host) => (oneIn(host.trial, 2) ? startSlowWrite(host) : startSlowQuery(host)),
    (host) => sceneOf(oneIn(host.trial, 3) ? scheduleDeath : beginOperatorQuery)(host, []),
  ],
  faults: [sceneOf(loseWal), sceneOf(loseWal), sceneOf(loseWal), sceneOf(replaceDatabase), sceneOf(loseLocks)],
  consequences: [read, read, commits, writeAsNewClient, crashes, sceneOf(checkLocks)],
}

/** The member learns of the accident only when the query has ended. */
const lostWalUnderQuery: Recipe = {
  files: [commits, isOvertaken],
  certainWork: [startSlowQuery],
  work: [],
  faults: [sceneOf(loseWalUnderProgram)],
  consequences: [finishReads],
}

/** Another program's rebuild of the index then finds the WAL's frames, but not those of a large commit. */
const lostWalInSlowerWay: Recipe = {
  files: [commits],
  work: [mayLeaveLargePending, mayLeaveLargePending],
  faults: [sceneOf(loseWalUnderProgram)],
  consequences: [read, read, commits, finishWork],
}

/** With an empty WAL, only the file itself shows that it is another. */
const replacedFile: Recipe = {
  files: [idle],
  work: [sceneOf(invalidateSharedReader)],
  faults: [sceneOf(replaceDatabase)],
  consequences: [read, read, writeAsNewClient, readAfterOthersWrite],
}

const postponedMove: Recipe = {
  files: anyFiles,
  work: [leavesPending],
  faults: [loseLocksOnFullDisk, loseLocksOnFullDisk, overtakeOutsideCheckpoint],
  consequences: [servesOperator, servesOperator, read, commits, idle],
}

const outsideCheckpoint: Recipe = {
  files: [startAgain, obstructCheckpoint, obstructCheckpoint],
  work: [keepEarlierView, leavesPending, leavesPending],
  faults: [sceneOf(runOutsideCheckpoint)],
  consequences: [losesPower, crashes, crashes, read, commits],
}

/** The WAL may have reached the disk without the undo log, and another program then opens the database. */
const powerFailure: Recipe = {
  files: [startAgain, idle],
  certainWork: [leavesPending],
  work: [commits],
  faults: [losesPower],
  consequences: [read],
}

const recipesOfAccidents: Readonly<Record<Accident, readonly Recipe[]>> = {
  // A large table takes several times as long as any other episode.
  'changed bytes': [...repeated(changedBytes, 7), ...repeated(changedSource, 4), changedLargeTable],
  'lost WALs': [lostWal, lostWal, lostWal, lostWal, lostWalUnderQuery, replacedFile, postponedMove, postponedMove],
  'outside checkpoints': [outsideCheckpoint, outsideCheckpoint, powerFailure],
}

/**
 * An episode leads one member into several rare states at once, strikes it, and then looks at the effects. Random steps
 * would need hours for most of these combinations.
 *
 * @module
 */
import { choose } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { changeAllValues, changeAnyByte, changeValue, replaceDatabase } from './changed-bytes.ts'
import { failSync, failSyncAfter, fillDisk, freeDisk, garbleWrite } from './disk-faults.ts'
import type { Host } from './host.ts'
import { beginOperatorQuery } from './operator-queries.ts'
import type { Accident, PagesPlan } from './plan.ts'
import { beginEndlessQuery } from './reads.ts'
import { act, crash, reopen, scheduleDeath, stop, sync } from './restarts.ts'
import {
  beginCheckpoint,
  beginSync,
  checkpointBesideSlowSyncs,
  commit,
  completeCheckpoints,
  copyPartly,
  createTemporaryObjects,
  endSyncs,
  fallBehind,
  finishCheckpoint,
  finishReads,
  finishSyncs,
  finishWork,
  idle,
  keepEarlierView,
  loseTemporaryObjects,
  makePendingCommit,
  obstructCheckpoint,
  overtake,
  passTime,
  read,
  readSession,
  recover,
  renameUndoLog,
  sceneOf,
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
import {
  insertPages,
  largeScript,
  rebuildScript,
  scratchScript,
  scriptOf,
  tolerantScript,
  type Script,
} from './scripts.ts'
import { beginSessionRead } from './session-reads.ts'
import { finishSnapshot, readSnapshot, receiveSnapshotInSteps, sendSnapshot } from './snapshots.ts'
import type { Steps } from './steps.ts'
import { catchUp, discardDraft, failCalls, send } from './transactions.ts'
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
function recipesOf({ hasLargeTransactions, hasSmallCache, accidents, theme }: PagesPlan): readonly Recipe[] {
  if (theme !== undefined) return hasSmallCache ? [...repeated(session, 15), largeRollback] : [session]
  if (hasLargeTransactions) return [stagedParts, stagedParts, largeCheckpoint, partsUnderSync, partsUnderSync]
  if (accidents.length > 0) return accidents.flatMap((accident) => recipesOfAccidents[accident])

  return [
    closing,
    closingUnderWrite,
    closingUnderSync,
    rivalDefinitions,
    ownDefinition,
    obstructedCheckpoint,
    ...repeated(runningCheckpoint, 3),
    ...repeated(tornCheckpoint, 2),
    ...repeated(checkpointDuringSync, 2),
    ...repeated(checkpointAheadOfSync, 3),
  ]
}

const commits = (host: Host): Steps => commit(host)
const writesTolerantly = (host: Host): Steps => commit(host, tolerantScript(host.trial.random))
const leavesPending = (host: Host): Steps => makePendingCommit(host)

const isOvertaken: Scene = (host, hosts) => overtake(host, hosts)
const crashes = sceneOf((host) => crash(host))
const losesPower = sceneOf((host) => crash(host, true))
const servesOperator = sceneOf(beginOperatorQuery)
const syncs = sceneOf(sync)
const anyFiles = [commits, idle, startAgain, obstructCheckpoint, beginCheckpoint, copyPartly]

// Without an accident

/** The files are closed or replaced under work in progress. */
const closing: Recipe = {
  files: anyFiles,
  work: [keepEarlierView, beginSync, leavesPending, servesOperator, sceneOf(beginEndlessQuery), startSlowWrite],
  faults: [crashes, sceneOf(stop), sceneOf(reopen), sceneOf(discardDraft), takeSnapshot, isOvertaken],
  consequences: [read, sceneOf(endSyncs), commits, writeAsNewClient, crashes],
}

/** A write on a thread is stopped, or ends with its thread. */
const closingUnderWrite: Recipe = {
  files: [commits, idle, beginCheckpoint],
  certainWork: [startEndlessWrite],
  work: [sceneOf(scheduleDeath)],
  faults: [sceneOf(stop), sceneOf(reopen), takeSnapshot, isOvertaken, isOvertaken],
  consequences: [read, commits, losesPower],
}

/** A sync outlives the descriptors with which it has begun. */
const closingUnderSync: Recipe = {
  files: [idle, beginSync, beginCheckpoint],
  certainWork: [fallBehind, syncs],
  work: [],
  faults: [sceneOf(reopen), takeSnapshot, receiveSnapshotInSteps],
  consequences: [finishSyncs, finishSyncs, commits, losesPower],
}

const obstructedCheckpoint: Recipe = {
  files: [keepEarlierView, keepEarlierView, obstructCheckpoint],
  work: [sceneOf(readSnapshot), keepEarlierView, leavesPending, startSlowQuery, sceneOf(scheduleDeath)],
  faults: [idle],
  consequences: [read, read, commits, passTime, crashes],
}

/** A checkpoint and a new undo log overlap in either order, beside reads and writes. */
const runningCheckpoint: Recipe = {
  strikesAnyMember: true,
  files: [beginCheckpoint, copyPartly, copyPartly, beginSync],
  work: [syncs, startSlowQuery, passTime, beginCheckpoint, syncs, passTime, leavesPending],
  faults: [losesPower, losesPower, losesPower, sceneOf(discardDraft), isOvertaken, sceneOf(stop), takeSnapshot],
  consequences: [read, passTime, passTime, losesPower],
}

function definitionBy({ name, trial }: Host, prefix: string): Script {
  return scriptOf('single', [`CREATE VIEW ${prefix}_${name}_${trial.log.entries.length} AS SELECT 1`])
}

/** An undone definition and another member's give the schema the same version. */
const rivalDefinitions: Recipe = {
  files: [(host) => makePendingCommit(host, definitionBy(host, 'undone'))],
  work: [],
  faults: [(host, hosts) => overtake(host, hosts, definitionBy(host, 'rival'))],
  consequences: [finishWork],
}

function additionOfColumn({ trial }: Host): Script {
  return scriptOf('single', [`ALTER TABLE prices ADD COLUMN added_${trial.log.entries.length} INTEGER`])
}

/** The member's own reader has prepared its queries for the earlier columns. */
const ownDefinition: Recipe = {
  files: [read],
  work: [],
  faults: [(host) => commit(host, additionOfColumn(host))],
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

/** A rollback needs the journals of both the main and the temporary database. */
function* rollBackTwoJournals(host: Host): Steps {
  const fill = insertPages(30).replace('INTO t', 'INTO bulky')
  yield* commit(host, scriptOf('commit', ['CREATE TEMP TABLE bulky (v)', fill]))
  yield* commit(host, scriptOf('rollback', [insertPages(12), "UPDATE bulky SET v = 'z' || substr(v, 2)"]))
  yield* commit(host, scriptOf('commit', ['SELECT max(substr(v, 1, 1)) FROM bulky']))
}

const largeRollback: Recipe = {
  files: [writeAsNewClient],
  work: [],
  faults: [rollBackTwoJournals],
  consequences: [finishWork],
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
  ],
  consequences: [read, read, read, passTime, crashes],
}

function* commitLarge(host: Host, _hosts: readonly Host[], maker: Host): Steps {
  yield* beginCheckpoint(host)
  yield* commit(maker, largeScript(maker.trial.random))
  yield* finishWork(host)
}

/** The power fails after the first steps of a checkpoint, or after the rename of an undo log that lacks its pages. */
const tornCheckpoint: Recipe = {
  files: [commits, beginSync, beginCheckpoint],
  certainWork: [copyPartly],
  work: [syncs, passTime],
  faults: [losesPower],
  consequences: [read],
}

/** A checkpoint copies pages that have changed since a new undo log began its own sync. */
const checkpointDuringSync: Recipe = {
  files: [finishCheckpoint],
  certainWork: [finishSyncs, finishSyncs, syncs, finishCheckpoint, finishSyncs, finishSyncs],
  work: [],
  faults: [losesPower],
  consequences: [read],
}

/** A checkpoint is due while the name of a new undo log is not durable yet. */
const checkpointAheadOfSync: Recipe = {
  files: [idle],
  certainWork: [renameUndoLog],
  work: [],
  faults: [checkpointBesideSlowSyncs],
  consequences: [losesPower],
}

/** A large transaction is applied and saved while a bookmark with its first part is being synced. */
function* applyPartsUnderSync(host: Host, _hosts: readonly Host[], maker: Host): Steps {
  yield* makePendingCommit(maker, largeScript(maker.trial.random))
  act(maker, send)
  act(host, () => catchUp(host, Infinity))
  act(host, sync)

  const slowSyncs = host.volume.syncs.splice(0)
  yield* finishWork(maker)
  yield* finishWork(host)
  act(host, ({ member }) => member.save())
  host.volume.syncs.unshift(...slowSyncs)
}

const partsUnderSync: Recipe = {
  strikesAnyMember: true,
  files: [applyPartsUnderSync],
  certainWork: [finishSyncs, finishSyncs, finishSyncs, finishSyncs],
  work: [],
  faults: [crashes],
  consequences: [read],
}

const largeCheckpoint: Recipe = { ...runningCheckpoint, files: [commitLarge] }

// With an accident

const changedBytes: Recipe = {
  files: [...anyFiles, idle],
  // After another member's write, SQLite no longer has the intact pages in its cache.
  work: [writeBesideSnapshot, isOvertaken, isOvertaken],
  faults: [sceneOf(changeValue), sceneOf(changeAllValues), sceneOf(changeAnyByte), sceneOf(replaceDatabase)],
  consequences: [commits, commits, read, idle, sceneOf(finishSnapshot), sceneOf(finishSnapshot), crashes],
}

/** It leaves the existing pages of long values as they are. */
const losesCache: Scene = (host, hosts) => overtake(host, hosts, scriptOf('single', [insertPages(1)]))

function updateOfAllValues(digit: string): Script {
  return scriptOf('single', [`UPDATE t SET v = '${digit}' || substr(v, 2)`])
}

/** No cache has the pages that a checkpoint has just written. */
function* storeAllValues(host: Host): Steps {
  yield* commit(host, updateOfAllValues('3'))
  yield* completeCheckpoints(host)
}

/** The member writes on top of a damaged page, or copies it. */
const changedSource: Recipe = {
  files: [commits, storeAllValues, storeAllValues, copyPartly],
  certainWork: [losesCache],
  work: [],
  faults: [sceneOf(changeAllValues)],
  consequences: [read, (host) => commit(host, updateOfAllValues('4')), (host) => commit(host, rebuildScript)],
}

/** SQLite, a checkpoint or a snapshot reads a frame back that the spill file has not taken correctly. */
const wrongFrame: Recipe = {
  files: [obstructCheckpoint, beginCheckpoint, commits],
  certainWork: [sceneOf(garbleWrite)],
  work: [],
  faults: [commits, isOvertaken, writesTolerantly],
  consequences: [read, commits, idle, sceneOf(sendSnapshot)],
}

/** The fault must wait for the journal, because the earlier writes may go to the spill file. */
function* garbleJournal(host: Host): Steps {
  act(host, garbleWrite)
  if (host.writeFault !== undefined) host.writeFault.sparesFrames = true
  yield* commit(host, scratchScript)
}

const wrongJournal: Recipe = { files: [commits], work: [], faults: [garbleJournal], consequences: [read] }

/** A checkpoint and a new undo log sync the same files, and only one of them learns of the failure. */
const failedSync: Recipe = {
  files: [commits, beginCheckpoint, beginCheckpoint, copyPartly, beginSync, idle],
  work: [syncs, passTime, beginCheckpoint, syncs],
  faults: [sceneOf(failSync)],
  consequences: [passTime, passTime, passTime, idle, syncs, sceneOf(stop), takeSnapshot],
}

/** The pages of a checkpoint stay in the cache, and no later sync takes them to the disk. */
const lostCheckpoint: Recipe = {
  files: [finishCheckpoint],
  certainWork: [syncs, sceneOf(failSync), finishSyncs, finishSyncs],
  work: [],
  faults: [finishSyncs],
  consequences: [losesPower],
}

const lostSnapshot: Recipe = {
  files: [commits],
  certainWork: [fallBehind, finishSyncs, finishSyncs, sceneOf((host) => failSyncAfter(host, 0))],
  work: [],
  faults: [receiveSnapshotInSteps],
  consequences: [losesPower],
}

const fullDisk: Recipe = {
  files: anyFiles,
  work: [writeBesideSnapshot, syncs, leavesPending],
  faults: [sceneOf(fillDisk)],
  consequences: [writesTolerantly, writesTolerantly, commits, isOvertaken, idle, sceneOf(stop), takeSnapshot],
}

/** The member goes on after a write that has failed, unless that was one of its own. */
const brieflyFullDisk: Recipe = {
  files: [obstructCheckpoint, commits],
  certainWork: [sceneOf(fillDisk), (host) => makePendingCommit(host, tolerantScript(host.trial.random))],
  work: [],
  faults: [sceneOf(freeDisk)],
  consequences: [finishWork, commits, read],
}

const recipesOfAccidents: Readonly<Record<Accident, readonly Recipe[]>> = {
  // Such a large journal takes several times as long as any other episode.
  'changed bytes': [
    ...repeated(changedBytes, 8),
    ...repeated(changedSource, 4),
    ...repeated(wrongFrame, 6),
    ...repeated(wrongJournal, 2),
  ],
  'failed syncs': [failedSync, failedSync, failedSync, lostCheckpoint, lostSnapshot],
  'full disks': [fullDisk, brieflyFullDisk],
}

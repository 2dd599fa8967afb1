/**
 * An episode leads one member into several rare states at once, strikes it, and then looks at the effects. Random steps
 * would need hours for most of these combinations.
 *
 * @module
 */
import { choose } from '../../core/index.ts'
import { pick } from '../../simulator/index.ts'
import { changeAnyByte, changeValue } from './changed-bytes.ts'
import type { Host } from './host.ts'
import { checkLocks, loseLocks, loseWal, replaceDatabase, runOutsideCheckpoint } from './other-programs.ts'
import type { Accident, PagesPlan } from './plan.ts'
import { crash, restart, stop } from './restarts.ts'
import { beginSync, commit, endSyncs, finishWork, idle, keepEarlierView, makePendingCommit } from './scenes.ts'
import { obstructCheckpoint, overtake, read, recover, sceneOf, stageParts, startAgain, type Scene } from './scenes.ts'
import { startSlowQuery, startSlowWrite, takeSnapshot, writeAsNewClient, writeBesideSnapshot } from './scenes.ts'
import { largeScript } from './scripts.ts'
import { finishSnapshot, readSnapshot, sendSnapshot } from './snapshots.ts'
import type { Steps } from './steps.ts'
import { discardDraft } from './transactions.ts'
import { oneIn } from './trial.ts'

/** The choices of an episode. Each fault has its own, because it needs other states, and shows in other ways. */
interface Recipe {
  /** Whether the fault may strike another member than the one that makes the transactions. */
  readonly strikesAnyMember?: boolean
  /** One of these comes first. */
  readonly files: readonly ((host: Host, hosts: readonly Host[], maker: Host) => Steps)[]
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

  for (const scene of recipe.work) if (oneIn(trial, 2)) yield* scene(host, hosts)
  yield* pick(random, recipe.faults)(host, hosts)
  for (let left = 1 + choose(random, 3); left > 0; left--) yield* pick(random, recipe.consequences)(host, hosts)

  yield* recover(maker, hosts)
  trial.checks.count('episodes')
}

function recipesOf({ hasLargeTransactions, accidents, writesIndex }: PagesPlan): readonly Recipe[] {
  if (hasLargeTransactions && writesIndex) return [stagedParts]
  if (hasLargeTransactions) return [stagedParts, closing, death, death, recipeOfAccident['outside checkpoints']]

  return accidents.length === 0
    ? [closing, closing, checkpoint]
    : accidents.map((accident) => recipeOfAccident[accident])
}

const leavePending = (host: Host): Steps => makePendingCommit(host)
const crashes = sceneOf(crash)
const losesPower = sceneOf((host) => restart(host, true))
const anyFiles = [commit, idle, startAgain, obstructCheckpoint]

/** The files are closed or replaced under work in progress. */
const closing: Recipe = {
  files: anyFiles,
  work: [keepEarlierView, beginSync, leavePending, startSlowWrite],
  faults: [crashes, sceneOf(stop), sceneOf(discardDraft), takeSnapshot, takeSnapshot, overtake, overtake],
  consequences: [read, sceneOf(endSyncs), commit, writeAsNewClient, crashes],
}

/** The process dies with commits in its WAL that were never replicated, and another program may find them. */
const death: Recipe = {
  files: [startAgain, commit],
  work: [
    leavePending,
    leavePending,
    (host) => (oneIn(host.trial, 3) ? makePendingCommit(host, largeScript(host.trial.random)) : leavePending(host)),
  ],
  faults: [sceneOf((host) => restart(host, false))],
  consequences: [read],
}

const checkpoint: Recipe = {
  files: [keepEarlierView, keepEarlierView, obstructCheckpoint],
  work: [sceneOf(readSnapshot), keepEarlierView, leavePending, startSlowQuery],
  faults: [idle],
  consequences: [read, read, commit, crashes],
}

const stagedParts: Recipe = {
  strikesAnyMember: true,
  files: [(host, _, maker) => stageParts(maker, host)],
  work: [],
  faults: [
    losesPower,
    losesPower,
    crashes,
    sceneOf(sendSnapshot),
    takeSnapshot,
    sceneOf(changeAnyByte),
    sceneOf(loseWal),
  ],
  consequences: [read, read, read, sceneOf(runOutsideCheckpoint), crashes],
}

const recipeOfAccident: Readonly<Record<Accident, Recipe>> = {
  'changed bytes': {
    files: [...anyFiles, idle],
    // After another member's write, SQLite no longer has the intact pages in its cache.
    work: [writeBesideSnapshot, overtake, overtake],
    faults: [sceneOf(changeValue), sceneOf(changeValue), sceneOf(changeAnyByte)],
    consequences: [commit, commit, commit, sceneOf(finishSnapshot), sceneOf(finishSnapshot), crashes],
  },
  'lost WALs': {
    files: [...anyFiles, idle],
    work: [leavePending, (host) => (oneIn(host.trial, 2) ? startSlowWrite(host) : startSlowQuery(host))],
    faults: [sceneOf(loseWal), sceneOf(loseWal), sceneOf(replaceDatabase), sceneOf(loseLocks)],
    consequences: [read, read, commit, writeAsNewClient, crashes, sceneOf(checkLocks)],
  },
  'outside checkpoints': {
    files: [startAgain, obstructCheckpoint, obstructCheckpoint],
    work: [keepEarlierView, leavePending, leavePending],
    faults: [sceneOf(runOutsideCheckpoint)],
    consequences: [losesPower, crashes, crashes, read, commit],
  },
}

import { momentTexts, type FaultName } from 'synod/internal/simulator'

// How the reports of `synod simulate` describe the faults and admin operations that a plan names.

/** The parts of the system, each of which gets one line of the overview. */
export const faultParts = ['Network', 'Machines', 'Disks', 'Clocks'] as const

export type FaultPart = (typeof faultParts)[number]

interface FaultWording {
  readonly part: FaultPart
  /** Its short name in the overview. Similar faults share one, so that each part of the system fits on one line. */
  readonly kind: string
  /** Its explanation in the verbose report. */
  readonly meaning: string
}

function wording(part: FaultPart, kind: string, meaning: string): FaultWording {
  return { part, kind, meaning }
}

const faults: Readonly<Record<FaultName, FaultWording>> = {
  partition: wording('Network', 'partitions', 'some links are cut'),
  flapping: wording('Network', 'disconnects', 'connections are reset repeatedly'),
  loss: wording('Network', 'lost messages', 'messages are lost'),
  latency: wording('Network', 'delays', 'messages are delayed'),
  reordering: wording('Network', 'reordering', 'messages overtake each other'),
  duplication: wording('Network', 'duplicates', 'messages arrive twice'),
  corruption: wording('Network', 'corruption', 'messages are corrupted'),

  crash: wording('Machines', 'crashes', 'a process is killed'),
  powerCut: wording('Machines', 'power failures', 'one machine loses power'),
  blackout: wording('Machines', 'power failures', 'all machines go down at once'),
  stall: wording('Machines', 'pauses', 'a process is paused'),
  slow: wording('Machines', 'slowdowns', 'a process runs slowly'),
  noDescriptors: wording('Machines', 'too many open files', 'a process can open no more files'),

  slowDisk: wording('Disks', 'slow syncs', 'a disk is slow'),
  stalledDisk: wording('Disks', 'hangs', 'a disk hangs'),
  failingSync: wording('Disks', 'failed syncs', 'a disk sync fails'),
  fullDisk: wording('Disks', 'no space', 'a disk is full'),
  tornWrite: wording('Disks', 'interrupted writes', 'an unsynced write is saved only in part'),
  lostWrite: wording('Disks', 'interrupted writes', 'an unsynced write is lost'),
  bitFlip: wording('Disks', 'damaged files', 'bits on a disk are flipped'),
  misdirectedWrite: wording('Disks', 'damaged files', 'a write lands in the wrong place'),
  unreadable: wording('Disks', 'damaged files', 'disk blocks become unreadable'),
  truncation: wording('Disks', 'damaged files', 'a file is truncated or deleted'),
  wipe: wording('Disks', 'lost data', 'a disk is erased'),
  revert: wording('Disks', 'lost data', 'a disk is replaced by an older copy'),

  skew: wording('Clocks', 'skew', 'the clocks show different times'),
  drift: wording('Clocks', 'drift', 'a clock runs too fast or too slowly'),
  jump: wording('Clocks', 'jumps', 'a clock jumps forward'),
}

const adminOperations: Readonly<Record<string, string>> = {
  addVoter: 'a voter is added',
  addLearner: 'a learner is added',
  promote: 'a learner becomes a voter',
  demote: 'a voter becomes a learner',
  remove: 'a member is removed',
  removeLeader: 'the leader is removed',
  removeDown: 'a member that is down is removed',
  replace: 'several members change at once',
  update: "a member's address changes",
  transfer: 'leadership is transferred',
}

/**
 * All explanations by name. A strike is a fault that is aimed at a moment, such as an election. It is listed under the
 * name `strike: MOMENT`, and `momentTexts` says what a member does at each moment.
 */
const meanings: ReadonlyMap<string, string> = new Map([
  ...Object.entries(faults).map(([name, { meaning }]) => [name, meaning] as const),
  ...Object.entries(adminOperations),
  ...Object.entries(momentTexts).map(([moment, text]) => [`strike: ${moment}`, `aimed: a member ${text}`] as const),
])

/**
 * Explains a fault, an admin operation, or a strike. Returns undefined for a user's own admin operation.
 */
export function faultMeaning(name: string): string | undefined {
  return meanings.get(name)
}

/** The kinds of faults that have happened in one part of the system. */
export function faultKinds(part: FaultPart, hasHappened: (name: string) => boolean): string[] {
  const happened = Object.entries(faults).filter(([name, fault]) => fault.part === part && hasHappened(name))
  return [...new Set(happened.map(([, { kind }]) => kind))]
}

import type { ReplicationEngine } from 'synod'
import { Caller, until } from './caller.ts'
import type { Programs } from './programs.ts'
import type { Kind } from './replica-program.ts'
import type { Writers } from './writers.ts'

/** A member of a cluster in the upgrade check. */
export abstract class Member extends Caller {
  /** The index of the last decided log entry. */
  abstract index(): Promise<number>
}

/** What a cluster needs for its own steps after the upgrade. */
export interface Upgraded {
  readonly old: Programs
  readonly current: Programs
  readonly writers: Writers
  /** Checks that every member takes writes and has all acknowledged ones, and then reports the step. */
  readonly check: (step: string) => Promise<void>
  readonly report: (step: string) => void
}

/** The server, `replicate()` or `synod/libsql`, with one engine. */
export interface Cluster {
  readonly members: readonly Member[]
  /** A client that stays connected throughout. If it has a process, that runs the old release. */
  readonly client?: Caller
  /** Writes the data with which the upgrade begins. */
  fill?(): Promise<void>
  /** Writes enough bytes that these members reuse their journal's segments. */
  fillJournals?(running: readonly Member[]): Promise<void>
  /** Waits until these members have the kind of snapshot that is hardest to send. */
  awaitSnapshots?(running: readonly Member[]): Promise<void>
  /** Makes a stopped member lose the end of its journal. */
  damageJournal?(member: Member): void
  /** Restarts the members so that they take no further snapshots, once both releases have exchanged some. */
  keepLongLogs?(build: Programs): Promise<void>
  /** Finalizes the upgrade to the old release, which all members run. */
  finalizeOld?(): Promise<void>
  /** Finalizes the upgrade, and checks that the last release then stops. The server has nothing to finalize. */
  finalize?(old: Programs, current: Programs): Promise<void>
  /** Makes this member the leader. */
  lead?(member: Member): Promise<void>
  /** Takes further steps while two releases run, and this member leads. */
  checkMixed?(leader: Member, writers: Writers): Promise<void>
  /** Adds a member to `members`, and starts it with an empty directory. */
  join?(build: Programs): Promise<Member>
  /** Takes the steps that only this kind of cluster has. It may leave the members stopped. */
  conclude?(upgraded: Upgraded): Promise<void>
  /** Throws unless all members have the same state, with all of these keys. */
  compare(acknowledged: readonly string[]): Promise<void>
}

/** Waits until each of the members has decided this many more entries. */
export async function advance(members: readonly Member[], entries: number): Promise<void> {
  await Promise.all(
    members.map(async (member) => {
      const enough = (await member.index()) + entries
      await until(`${member.name} reaches index ${enough}`, async () => (await member.index()) > enough)
    }),
  )
}

/** Where a cluster runs. */
export interface Place {
  /** For data and logs. */
  readonly folder: string
  /** The first port. */
  readonly port: number
}

export interface Setup extends Place {
  readonly engine: ReplicationEngine
  /** Whether the members need signing keys. */
  readonly signs: boolean
  /** The kind of state for `replicate()`. */
  readonly kind: Kind
  readonly names: readonly string[]
}

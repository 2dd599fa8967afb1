// The contract between a protocol and the playground. The page knows nothing about any protocol. Instead, each protocol
// has a translator, called its lens, with three main jobs:
//
// - Turn a member's state into a "look": the part of that state which the page shows.
// - Turn an encoded message (a frame) into a label.
// - Turn the change from one look to the next into sentences for the student.
//
// The page calls the lens while it records a simulated run, and the pictures draw only what the lens has returned. A
// run may also be a path that the model checker has found. Such a run has no plan (the script of a simulation).

import type { NodeId } from 'synod/internal/core'
import type { Plan } from 'synod/internal/simulator'
import type { Fields, Meaning, Message } from './message.ts'
import type { Phrase } from './phrase.ts'
import type { SwitchedPlan } from './rule-switch.ts'

/** Whether a member leads, asks for the others' support, or neither. */
export type Role = 'leads' | 'asks' | 'follows'

/** One item of a member's state, such as a log entry, a promise or a decision. */
export interface Cell {
  readonly text: string
  /** A short annotation, such as a term. */
  readonly note: string
  /** Whether it is final: decided, or on disk. */
  readonly isFirm: boolean
}

/** The responses that a member has counted towards a quorum. */
export interface Tally {
  /** A plural noun, such as `votes`. */
  readonly of: string
  readonly from: readonly NodeId[]
  readonly needed: number
}

/** The visible state of one member. */
export interface Look {
  readonly role: Role
  /** The role in a word or two, for example `leader` or `decided red`. */
  readonly words: string
  /** The member's term, ballot, view or round as text, for example `term 2`. May be empty. */
  readonly number: string
  /** The member's row in a table, such as the end of its log. An undefined cell is empty. */
  readonly cells: readonly (Cell | undefined)[]
  /** The column of the first cell, from 0. */
  readonly firstCell: number
  /** The named values that the page lists when the student inspects the member. Default: the cells. */
  readonly fields?: Fields
  /** The voters, as this member knows them. Default: the initial members of the run. */
  readonly voters?: readonly NodeId[]
  /** Whether a change of the voters is in progress, so that a majority of `voters` may not be a quorum. */
  readonly isReconfiguring?: boolean
  /** Names what the member has done, such as `accepted 1.a`. A lesson can outline the members that share a fact. */
  readonly facts?: readonly string[]
  /** If the protocol decides one value: what the member tells its client. Empty until it has decided. */
  readonly tells?: string
  /** Set while the member is collecting responses. */
  readonly tally?: Tally | undefined
  /** The value that the member proposes or has decided, which gives it its color. */
  readonly value?: string
}

/** A member, and a visible state that it has or has had. */
export interface Seen<Shown extends Look> {
  readonly id: NodeId
  readonly look: Shown
}

/** The visible states of the members that are up. */
export type Looks = readonly Seen<Look>[]

/** A sentence about something that happened, and the rule behind it. */
export interface Event {
  /** What happened. A `Phrase` is text in which the names of members are marked. */
  readonly phrase: Phrase
  /** Why the protocol behaves like this. */
  readonly why?: Phrase
  /** Chooses the color: neutral, that of a role, or that of a fault. */
  readonly tone: 'calm' | 'leads' | 'asks' | 'broken'
  /** Marks a key event, which gets a headline and a mark on the time slider. */
  readonly isKeyEvent?: boolean
  /** Marks the step at which a student's code broke a rule, in a replay file from `synod exercise`. */
  readonly isMistake?: boolean
  /** Marks harm that follows from a protocol rule that the student has switched off. Playback pauses there. */
  readonly isDamage?: boolean
}

/** The concrete harm that follows a violated invariant, such as a lost write. A banner keeps it on screen. */
export interface Damage extends Pick<Event, 'phrase' | 'why'> {
  /** Identifies this damage, so that the page reports it only once. */
  readonly name: string
}

/** What a lens may ask about the run so far, while it describes the change of one member. */
export interface Past {
  /** The run's plan, with the rules that are switched off. Undefined on a model checker path. */
  readonly plan?: SwitchedPlan | undefined
  /** The initial members. */
  readonly nodes: readonly NodeId[]
  /** All messages so far, in the order in which they were sent. */
  readonly messages: readonly Message[]
  /** The time of the change. */
  readonly now: number
  /** Whether the member was down since its previous look, in which case it did not give up its role by choice. */
  readonly wasDown: boolean
  /** Remembers the name, and returns true if the run has not used it before. This lets a lens report an event once. */
  isNew(name: string): boolean
}

/** The result of a client's read or write. */
export interface Access {
  readonly key: string
  /** The store's revision in the response. */
  readonly revision: number
  /** The result of a read, such as `x = 1`. Undefined for a write. */
  readonly told?: string
}

/** The labels for the members' cells. */
export interface Table {
  readonly title: string
  /** The column names. `members` means one column per member, and undefined means numbered columns. */
  readonly columns: readonly string[] | 'members' | undefined
  /** The legend's word for a cell that is final (`Cell.isFirm`), such as `committed`. */
  readonly firm: string
  /** The legend's word for any other cell. */
  readonly open: string
  /** Explains the cells' `note`. */
  readonly note: string
}

/** Describes a protocol to the page. `Node` is a member's real state, and `Shown` is the protocol's kind of look. */
export interface Lens<Node, Shown extends Look = Look> {
  readonly title: string
  /** The name of a file in `pictures/`. Default: `generic`. */
  readonly picture?: string
  /** The protocol timer that pictures can show and the student can fire, such as `election`. */
  readonly timer?: string
  readonly table: Table
  /** The headline before the first key event. */
  readonly beginning: Event
  /**
   * Returns a member's visible state. `members` lists all members of the run. `host` is the simulated object in which
   * the protocol runs, from which a lens can read the member's store. It is given only if the page simulates the run.
   */
  look(node: Node, members: readonly NodeId[], host?: unknown): Shown
  /** Decodes and labels a message. Throws `Malformed` for a damaged frame. */
  read(frame: Uint8Array): Meaning
  /** Describes the change from a member's previous look to its new one. `before` is undefined for its first look. */
  narrate(id: NodeId, look: Shown, before: Shown | undefined, past: Past): readonly Event[]
  /** Describes a client's operation. */
  describe(operation: unknown): string
  /** Reads the response to a successful read or write of one key. Returns undefined for other operations. */
  access?(operation: unknown, response: string): Access | undefined
  /**
   * Returns the operation that the Write button sends. `count` numbers the student's writes from 1, so that each can
   * have another value. Undefined if the protocol takes no writes.
   */
  readonly write: ((count: number) => unknown) | undefined
  /** The operation that the Read button sends. Undefined if the protocol has no reads. */
  readonly query?: unknown
  /** Whether the student can add and remove members. */
  readonly isReconfigurable?: boolean
  /** Returns the quorum size for a cluster of this size. */
  quorum?(members: number, settings: unknown): number
  /** Reports members that currently contradict each other, such as two leaders. */
  disagreement?(looks: Looks): Event | undefined
  /** Finds the damage after an invariant is violated. `seen` has every look of every honest member, oldest first. */
  damage?(seen: readonly Seen<Shown>[]): readonly Damage[]
  /** Returns the Byzantine members. */
  liars?(plan: Plan): readonly NodeId[]
}

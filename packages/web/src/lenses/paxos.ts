// Shows single-decree Paxos in the playground. A lens translates the protocol for the page: `look` turns a member's
// state into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the
// next. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names.

import { crc32, majority, openFrame, type NodeId } from 'synod/internal/core'
import { paxosCodec, type Ballot, type Message, type PaxosState } from 'synod/internal/protocols/paxos'
import type { ParticipantNode } from 'synod/internal/simulator'
import { paxosSubject } from 'synod/internal/lab/paxos'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Look, Tally } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { splitDecision } from './parts/damage.ts'
import { inputText, valueText } from './parts/json-text.ts'
import { askColor, cell, decision } from './parts/single-decision.ts'

/** A member's visible state. Ballots are named `ROUND.PROPOSER`. An empty string stands for no ballot or no value. */
export interface PaxosLook extends Look {
  /** The value that the member was asked to propose. */
  readonly input: string
  /** The member's own ballot in progress. */
  readonly ballot: string
  /** The promises counted for that ballot, each with the value that the acceptor had accepted. */
  readonly reports: Readonly<{ [acceptor: NodeId]: string }>
  /** The value that it asks the acceptors to accept, once its ballot is in phase 2. */
  readonly proposes: string
  /** Increases whenever one of its ballots is refused. */
  readonly refusals: number
  /** The highest ballot that the member has promised, as it is on disk. */
  readonly promised: string
  /** The ballot in which it last accepted a value, as it is on disk. */
  readonly acceptedIn: string
  /** That value. */
  readonly accepted: string
  /** The value that it knows to be chosen. */
  readonly decided: string
}

const whyDecided = phrase`A quorum has accepted this value in one ballot, so no other value can ever be chosen.`

const paxosLens: Lens<ParticipantNode<PaxosState>, PaxosLook> = {
  title: 'Paxos',
  picture: 'paxos',
  timer: 'retry',
  table: {
    title: 'What each knows',
    columns: ['promised', 'accepted', 'chosen'],
    firm: 'on disk',
    open: 'in memory only',
    note: '',
  },
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Each member is proposer, acceptor and learner. Select a running member and click Write to make it propose a color.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => meaningOf(paxosCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => [
    ...proposerEvents(id, now, before),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: inputText,
  quorum: majority,
  // If the student switches a rule off, two members may decide differently. This reports it.
  damage: (seen) => splitDecision(seen, ({ decided }) => decided),
  // The student's inputs are colors.
  write: askColor,
}

/** Hides the ballots, for lessons that come before the chapter on Paxos. */
const outcomeLens: typeof paxosLens = {
  ...paxosLens,
  title: 'Consensus',
  picture: 'decisions',
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Select a member and click Write to give it an input.`,
    tone: 'calm',
  },
  look: (node, members) => {
    const look = lookOf(node, members)
    const words = look.decided === '' ? 'undecided' : look.words
    return { ...look, role: 'follows', words, value: look.decided, tally: undefined }
  },
  read: (frame) => plainMeaningOf(paxosCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) =>
    decision(id, now, before, past, phrase`A majority has voted for this value. The decision is final.`),
}

/** Simulates and records a run. A lesson selects the simpler lens with the setting `hideBallots`. */
export const record: Record = (plan) => {
  const settings = plan.settings as { readonly hideBallots?: boolean } | null | undefined
  const lens = settings?.hideBallots === true ? outcomeLens : paxosLens
  return recorder(paxosSubject, lens)(plan)
}

/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(paxosLens, meaningOf)

/** `state` is what the member has in memory, and `durable` is what it has on disk. */
function lookOf({ state, durable }: ParticipantNode<PaxosState>, members: readonly NodeId[]): PaxosLook {
  // The member as a proposer. `wish` is the value that a client asked for, and `attempt` is its ballot in progress,
  // which no longer matters once a value is chosen.
  const attempt = state.chosen === undefined ? state.attempt : undefined
  const input = valueText(state.wish)
  const ballot = ballotText(attempt?.ballot)
  const proposes = valueText(attempt?.value)
  const reports = Object.fromEntries(
    Object.entries(attempt?.promises ?? {}).map(([id, report]) => [id, valueText(report?.value)]),
  )

  // The member as an acceptor, and as a learner.
  const promised = ballotText(durable.promised)
  const acceptedIn = ballotText(durable.accepted?.ballot)
  const accepted = valueText(durable.accepted?.value)
  const decided = valueText(state.chosen?.value)

  // These appear in the look twice: as properties for the picture, and as the `fields` that the student can inspect.
  const fields = { input, ballot, proposes, promised, acceptedIn, accepted, decided }
  return {
    ...fields,
    ...statusOf(fields),
    number: '',
    // The member's row in the table. `cell` takes a text, whether it is on disk, and a small note.
    cells: [cell(promised, true), cell(accepted, true, acceptedIn), cell(decided, durable.chosen !== undefined)],
    firstCell: 0,
    fields,
    // A lesson can outline the members that share one of these facts.
    facts: [`promised ${promised}`, `accepted ${acceptedIn}`, `accepted ${accepted}`],
    // The member is drawn in the color of `value`, and `tells` is its response to its client.
    value: proposes || decided,
    tells: decided,
    tally: attempt && tallyOf(state, attempt, members),
    reports,
    refusals: state.refusals,
  }
}

/** The style and text of a member: without a ballot of its own, in phase 1, or in phase 2. */
function statusOf(look: Pick<PaxosLook, 'ballot' | 'proposes' | 'decided'>): Pick<Look, 'role' | 'words'> {
  const { ballot, proposes, decided } = look
  if (ballot === '') return { role: 'follows', words: decided === '' ? 'undecided' : `decided ${decided}` }
  if (proposes === '') return { role: 'asks', words: `prepares ${ballot}` }
  return { role: 'leads', words: `proposes ${proposes}` }
}

/** The promises that a proposer has counted, or its acceptances once the first has arrived. */
function tallyOf(
  { votes }: PaxosState,
  { ballot, promises }: NonNullable<PaxosState['attempt']>,
  members: readonly NodeId[],
): Tally {
  const needed = majority(members.length)
  const acceptors = votes.find((vote) => ballotText(vote.ballot) === ballotText(ballot))?.from ?? []
  if (acceptors.length > 0) return { of: 'accepts', from: acceptors, needed }

  return { of: 'promises', from: Object.keys(promises), needed }
}

/** Round 0 stands for no ballot. */
function ballotText(ballot: Ballot | undefined): string {
  return ballot === undefined || ballot.round === 0 ? '' : `${ballot.round}.${ballot.id}`
}

/** Labels a message. `kind` chooses its style, and `value` its color. */
function meaningOf(message: Message): Meaning {
  // A wish passes a client's input on. It is the only message without a ballot.
  if (message.type === 'wish')
    return { kind: 'client', text: valueText(message.value), value: valueText(message.value) }

  const ballot = ballotText(message.ballot)
  switch (message.type) {
    case 'prepare':
      return { kind: 'asks', text: `prepare ${ballot}`, fields: { ballot } }
    case 'promise': {
      const accepted = valueText(message.accepted?.value)
      const fields = { ballot, acceptedIn: ballotText(message.accepted?.ballot), accepted }
      return {
        kind: 'asks',
        text: accepted === '' ? 'promise' : `promise, had ${accepted}`,
        value: accepted,
        isResponse: true,
        fields,
      }
    }
    case 'refused': {
      const fields = { ballot, promised: ballotText(message.promised) }
      return { kind: 'asks', text: `refuse ${ballot}`, isResponse: true, isRefusal: true, fields }
    }
    case 'accept':
    case 'accepted':
    case 'chosen': {
      const { type } = message
      const value = valueText(message.value)
      return {
        kind: 'gives',
        text: `${type} ${value}`,
        value,
        isResponse: type === 'accepted',
        fields: { ballot, value },
      }
    }
  }
}

/** Names a message without the terms of Paxos. */
function plainMeaningOf(message: Message): Meaning {
  const meaning = meaningOf(message)
  const { value = '' } = meaning
  const texts = {
    wish: `input ${value}`,
    prepare: 'may I propose?',
    promise: 'yes',
    refused: 'no',
    accept: `vote for ${value}`,
    accepted: `voted ${value}`,
    chosen: `${value} won`,
  }
  return { ...meaning, text: texts[message.type] }
}

/** Reports that a proposer's ballot was refused, that it has begun phase 1, and that it has begun phase 2. */
function proposerEvents(id: NodeId, now: PaxosLook, before: PaxosLook | undefined): readonly Event[] {
  const events: Event[] = []
  if (now.refusals > (before?.refusals ?? 0))
    events.push({
      phrase: phrase`${[id]} is overtaken by a higher ballot`,
      why: phrase`An acceptor has promised a higher ballot and refuses this one. The proposer retries after a random wait.`,
      tone: 'broken',
      isKeyEvent: true,
    })

  if (now.ballot !== '' && now.ballot !== before?.ballot)
    events.push({
      phrase: phrase`${[id]} prepares ballot ${now.ballot}`,
      why: phrase`Phase 1: it asks the acceptors to refuse lower ballots, and to report the value that they last accepted.`,
      tone: 'asks',
      isKeyEvent: true,
    })

  const hasNewProposal = now.proposes !== '' && (now.proposes !== before?.proposes || now.ballot !== before.ballot)
  if (hasNewProposal) events.push(proposalEvent(id, now))

  return events
}

/** Says where a proposer's value comes from: an acceptor's promise, or its own input. */
function proposalEvent(id: NodeId, { reports, proposes }: PaxosLook): Event {
  const reporters = Object.keys(reports).filter((acceptor) => reports[acceptor] !== '')
  const sources = reporters.filter((acceptor) => reports[acceptor] === proposes).toSorted()
  if (sources.length > 0)
    return {
      phrase: phrase`${[id]} adopts ${proposes}, which ${sources} had accepted`,
      why: phrase`That value may already be chosen, so it is the only safe one to propose.`,
      tone: 'leads',
      isKeyEvent: true,
    }

  // The value is the proposer's own. If an acceptor did report a value, then the student has switched off the rule
  // that would have made the proposer adopt it.
  const why =
    reporters.length === 0
      ? phrase`Phase 2: no promise reported an accepted value, so the proposer is free to use its own.`
      : phrase`It ignores the value that ${reporters} reported, which may already be chosen.`
  return { phrase: phrase`${[id]} proposes ${proposes}`, why, tone: 'leads', isKeyEvent: true }
}

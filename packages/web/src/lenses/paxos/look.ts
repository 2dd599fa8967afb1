import { majority, type NodeId } from 'synod/internal/core'
import type { PaxosState } from 'synod/internal/protocols/paxos'
import type { ParticipantNode } from 'synod/internal/simulator'
import type { Look, Tally } from '../../recording/lens.ts'
import { valueText } from '../parts/json-text.ts'
import { cell } from '../parts/single-decision.ts'
import { ballotText } from './labels.ts'

// Turns a Paxos member's state into its _look_: what the playground's picture draws for that member.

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

/** `state` is what the member has in memory, and `durable` is what it has on disk. */
export function lookOf({ state, durable }: ParticipantNode<PaxosState>, members: readonly NodeId[]): PaxosLook {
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
    // Other protocols show their term or view here.
    number: '',
    // The member's row in the table, from column `firstCell` on. `cell` takes a text, whether it is on disk, and a
    // small note.
    cells: [
      cell(promised, /* isFirm */ true),
      cell(accepted, /* isFirm */ true, acceptedIn),
      cell(decided, durable.chosen !== undefined),
    ],
    firstCell: 0,
    // A member forgets its input when it decides. "none" would suggest that it never had one.
    fields: decided === '' ? fields : { ...fields, input: 'no longer needed' },
    // A lesson can outline the members that share one of these facts.
    facts: [`promised ${promised}`, `accepted ${acceptedIn}`, `accepted ${accepted}`],
    // The member is drawn in the color of `value`, and `tells` is its response to its client.
    value: proposes === '' ? decided : proposes,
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
  // `votes` groups the acceptors by the latest ballot that this member knows them to have accepted.
  const acceptors = votes.find((vote) => ballotText(vote.ballot) === ballotText(ballot))?.from ?? []
  if (acceptors.length > 0) return { of: 'accepts', from: acceptors, needed }

  return { of: 'promises', from: Object.keys(promises), needed }
}

import type { Command, NodeId } from '../../core/index.ts'
import { initialDetection, type Detection } from '../failure-detectors/index.ts'
import type { Round, Values } from './messages.ts'
import { initialBroadcastState, type BroadcastState } from './reliable-broadcast.ts'

/** A value that a participant would decide, and the round in which it adopted that value. */
export interface Estimate {
  readonly estimate: Command | undefined
  readonly timestamp: Round
}

/** The state of a `ChandraToueg` node. In each round of that algorithm, one node coordinates the others. */
export interface ChandraTouegState {
  // On disk
  /** Distinguishes this run of the node from those before a restart. */
  incarnation: number
  /** The current round, or 0 if the node knows no value yet. */
  round: Round
  /** The value that the node would decide. */
  estimate: Command | undefined
  /** The round in which the estimate was adopted from a coordinator, or 0 if it is the node's own proposal. */
  timestamp: Round
  decided: Command | undefined

  // Reset in each round
  /** Whether the node has acknowledged the proposal. */
  acknowledged: boolean
  /** On the coordinator: the estimates of the participants. */
  estimates: Readonly<Record<NodeId, Estimate>>
  /** On the coordinator: the value that it has proposed. */
  proposal: Command | undefined
  /** On the coordinator: true for an ack, false for a nack. */
  answers: Readonly<Record<NodeId, boolean>>

  // The states of the subprotocols
  broadcast: BroadcastState
  /** The state of the failure detector. */
  detection: Detection
}

export function initialChandraTouegState(): ChandraTouegState {
  return {
    incarnation: 0,
    round: 0,
    estimate: undefined,
    timestamp: 0,
    decided: undefined,
    acknowledged: false,
    estimates: {},
    proposal: undefined,
    answers: {},
    broadcast: { ...initialBroadcastState },
    detection: initialDetection('heartbeat'),
  }
}

/**
 * The state of a `StrongConsensus` node. That is Chandra and Toueg's other algorithm (figure 5 of their paper). It has
 * no coordinator, and needs a strong failure detector.
 */
export interface StrongState {
  /** The current round: 0 before the start, 1 to n − 1 in phase 1, and n in phase 2. */
  round: Round
  /** The values that the node knows (V in figure 5). */
  known: Values
  /** The values sent in each round, for participants that lost the message. */
  said: Readonly<Record<Round, Values>>
  /** The values received in each round, the participant's own included. */
  heard: Readonly<Record<Round, Readonly<Record<NodeId, Values>>>>
  decided: Command | undefined
  detection: Detection
}

export function initialStrongState(): StrongState {
  return { round: 0, known: {}, said: {}, heard: {}, decided: undefined, detection: initialDetection('perfect') }
}

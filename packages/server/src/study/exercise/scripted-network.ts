import type { NodeId } from 'synod/internal/core'
import type { StepTape } from '../play/step-tape.ts'
import type { Envelope } from './script.ts'

/**
 * The messages of an exercise's script. This class delivers nothing by itself. It keeps the messages in flight until
 * the script takes them, and remembers all earlier ones, which a script may deliver late or twice.
 */
export class ScriptedNetwork<Message> {
  /** The recording of the run, which shows when each message was sent and when it arrived. */
  private readonly tape: StepTape
  /** The keys are all messages sent so far. Each has a function that records its arrival on the tape. */
  private readonly arrivalRecorders = new Map<Envelope<Message>, () => void>()
  /** Oldest first. */
  private inFlight: Envelope<Message>[] = []

  constructor(tape: StepTape) {
    this.tape = tape
  }

  send(envelope: Envelope<Message>): void {
    this.arrivalRecorders.set(envelope, this.tape.sent(envelope.from, envelope.to, envelope.message))
    this.inFlight.push(envelope)
  }

  /** Returns all messages that were sent so far, whether or not they arrived. */
  allSent(): Envelope<Message>[] {
    return [...this.arrivalRecorders.keys()]
  }

  /** Returns the oldest message in flight that a node has sent to itself, and leaves it in flight. */
  findToSelf(): Envelope<Message> | undefined {
    return this.inFlight.find(({ from, to }) => from === to)
  }

  /** Removes the oldest message in flight, and returns it. */
  takeOldest(): Envelope<Message> | undefined {
    return this.inFlight.shift()
  }

  /** Removes this message, if it is still in flight. */
  take(envelope: Envelope<Message>): void {
    this.inFlight = this.inFlight.filter((other) => other !== envelope)
  }

  recordArrival(envelope: Envelope<Message>): void {
    this.arrivalRecorders.get(envelope)?.()
  }

  loseAll(): void {
    this.inFlight = []
  }

  loseAllTo(id: NodeId): void {
    this.inFlight = this.inFlight.filter(({ to }) => to !== id)
  }
}

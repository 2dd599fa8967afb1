import type { Clocked, Environment, NodeId, Protocol, TimerName } from '../../core/index.ts'
import type { FailureDetector } from './detector.ts'
import { initialDetection, makeDetector, type Detection, type DetectorOptions } from './kinds.ts'
import type { DetectorMessage, Life } from './messages.ts'

/** The effects that `DetectorProcess` needs from its host. */
export type DetectorProcessEnvironment = Environment<DetectorMessage, Life> & Clocked

/** The state of a `DetectorProcess`. */
export interface DetectorProcessState {
  /** The number of times that the process has been started. */
  incarnation: number
  detection: Detection
}

/** A protocol that runs only a failure detector. It is the smallest example of how to embed one. */
export class DetectorProcess implements Protocol<DetectorProcessState, DetectorMessage, Life> {
  state: DetectorProcessState
  readonly detector: FailureDetector
  private readonly env: DetectorProcessEnvironment

  constructor(env: DetectorProcessEnvironment, nodes: readonly NodeId[], options: DetectorOptions) {
    this.env = env
    this.state = { incarnation: 0, detection: initialDetection(options.kind) }
    this.detector = makeDetector(env, nodes, options, () => this.state.detection)
  }

  restore({ incarnation }: Life): void {
    this.state.incarnation = incarnation
  }

  /**
   * Starts a new incarnation. The environment holds messages back until earlier records are durable, so the number is
   * on disk before any peer sees it, and is never reused.
   */
  start(): void {
    this.state.incarnation++
    this.env.persist({ type: 'life', incarnation: this.state.incarnation })
    this.detector.start(this.state.incarnation)
  }

  receive(message: DetectorMessage, from: NodeId): void {
    this.detector.receive(message, from)
  }

  timeout(timer: TimerName): void {
    this.detector.timeout(timer)
  }
}

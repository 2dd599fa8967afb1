import type { NodeId } from '../../../core/index.ts'
import type { Freshness } from '../../../protocols/failure-detectors/detector.ts'
import type { Stamp } from '../../../protocols/failure-detectors/messages.ts'
import * as accrual from '../../../protocols/failure-detectors/accrual.ts'
import * as heartbeat from '../../../protocols/failure-detectors/heartbeat.ts'
import * as perfect from '../../../protocols/failure-detectors/perfect.ts'
import { isInstance } from './instances.ts'

// The failure detectors as the package exports them: the current classes, with the method names of an earlier release.

// A subclass may override `beat` and `hear`, so the current methods call them. The three classes repeat this because
// the declaration of a mixin cannot have protected methods.

export class AccrualDetector extends accrual.AccrualDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, AccrualDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}

export class HeartbeatDetector extends heartbeat.HeartbeatDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, HeartbeatDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}

export class PerfectDetector extends perfect.PerfectDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, PerfectDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}

import type { NodeId } from '../../../core/index.ts'
import type { StoreOperation } from '../../../history/index.ts'
import type { Answer, SimulatedNode, World } from '../../../simulator/index.ts'
import { pace } from '../store/store-workload.ts'

/** Submits a client's operation at a member, and calls `answer` with its outcome. */
export type Submit = (id: NodeId, client: string, operation: StoreOperation, answer: (how: Answer) => void) => void

/** The pause after a failed probe, in milliseconds. `pace` is the time scale of a run, which is one second. */
const retryDelay = pace / 4

/** A "probe" is one write, with which the liveness check of a simulated store tests whether a member serves clients. */
export class Probes<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly submit: Submit
  private readonly states = new Map<NodeId, 'pending' | 'ok'>()

  constructor(world: World<Simulated>, submit: Submit) {
    this.world = world
    this.submit = submit
  }

  hasSucceeded(id: NodeId): boolean {
    return this.states.get(id) === 'ok'
  }

  /** Sends a probe to a member, unless it has had one. A failed probe is forgotten, so that a later call retries. */
  sendIfNeeded(id: NodeId): void {
    const { world, states } = this
    if (states.has(id)) return
    states.set(id, 'pending')

    const operation: StoreOperation = { type: 'put', key: 'probe', value: id }
    const onAnswer = (how: Answer): void => {
      if (how === 'ok') states.set(id, 'ok')
      else world.schedule.after(retryDelay, () => states.delete(id))
    }
    const submit = (): void => this.submit(id, `probe of ${id}`, operation, onAnswer)

    // Submit the write in an event of its own at that member, which `world.act` runs.
    world.schedule.after(0, () => world.act(id, submit))
  }
}

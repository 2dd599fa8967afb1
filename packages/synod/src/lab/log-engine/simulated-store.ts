import { ReplicatedStore, type Budget } from '../../store/index.ts'

/** The production store, in which every step of applying takes simulated time. */
export class SimulatedStore extends ReplicatedStore {
  private readonly spendTime: () => void

  constructor(spendTime: () => void, budget: Budget | undefined) {
    // With a step size of 1, every deletion of several keys runs in steps.
    super(undefined, 1, budget)
    this.spendTime = spendTime
  }

  override applyInSteps(...given: Parameters<ReplicatedStore['applyInSteps']>): boolean {
    this.spendTime()
    return super.applyInSteps(...given)
  }

  override proceed(...given: Parameters<ReplicatedStore['proceed']>): boolean {
    this.spendTime()
    return super.proceed(...given)
  }
}

/** A container's readiness, as the kubelet derives it from the results of its probe. */
export class Readiness {
  isReady = false
  private readonly failureThreshold: number
  private failuresInARow = 0

  constructor(failureThreshold: number) {
    this.failureThreshold = failureThreshold
  }

  record(hasPassed: boolean): void {
    this.failuresInARow = hasPassed ? 0 : this.failuresInARow + 1

    if (hasPassed) this.isReady = true
    else if (this.failuresInARow >= this.failureThreshold) this.isReady = false
  }
}

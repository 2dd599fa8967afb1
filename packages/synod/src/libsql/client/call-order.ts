/**
 * Keeps calls in order. Normally a call reaches the database at once, and the database keeps the order. But some calls
 * must wait for one result before they can submit the next statement, and later calls must not pass them meanwhile.
 */
export class CallOrder {
  #isHeld = false
  /** The calls that wait. Those before `#next` have started. */
  #waiting: (() => void)[] = []
  #next = 0
  #isResuming = false

  get isHeld(): boolean {
    return this.#isHeld
  }

  /** Starts the call at once, or when it is its turn. `call` must not throw synchronously. */
  enter<Result>(call: () => Promise<Result>): Promise<Result> {
    if (!this.#isHeld) return call()
    return new Promise((resolve) => this.#waiting.push(() => resolve(call())))
  }

  /** Makes later calls wait until the returned function is called. Calling that again has no effect. */
  hold(): () => void {
    let isReleased = false
    this.#isHeld = true

    return () => {
      if (isReleased) return
      isReleased = true
      this.#isHeld = false
      this.#resume()
    }
  }

  #resume(): void {
    // A call that was just resumed may hold and release at once. The loop below then continues, without recursion.
    if (this.#isResuming) return

    this.#isResuming = true
    while (!this.#isHeld && this.#next < this.#waiting.length) this.#waiting[this.#next++]?.()
    this.#isResuming = false

    // Removing the started calls one by one would take quadratic time.
    if (this.#next * 2 < this.#waiting.length) return
    this.#waiting = this.#waiting.slice(this.#next)
    this.#next = 0
  }
}

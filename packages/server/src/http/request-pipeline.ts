/** Starts to handle a request. The function also identifies its request in the pipeline. */
type StartHandling = () => void

/**
 * The unfinished requests of one HTTP/1.1 connection, in order. A client may send many requests without waiting for
 * their responses ("pipelining"). Only the first one is handled at a time, so a client that does not read its responses
 * cannot make the server produce all of them.
 */
export class RequestPipeline {
  private readonly requests: StartHandling[] = []

  /** Starts the request at once if it is the only one, and otherwise when all earlier ones have been removed. */
  add(request: StartHandling): void {
    this.requests.push(request)
    if (this.requests.length === 1) request()
  }

  /** Removes a request whose response has closed, and starts the next one if the client is still connected. */
  remove(request: StartHandling, isConnected: boolean): void {
    const position = this.requests.indexOf(request)
    // A request that was refused has never been added.
    if (position < 0) return

    this.requests.splice(position, 1)
    const wasBeingHandled = position === 0
    if (wasBeingHandled && isConnected) this.requests[0]?.()
  }
}

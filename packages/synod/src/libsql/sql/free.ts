import { MessageChannel, type MessagePort } from 'node:worker_threads'

/** A closed port, which takes over the buffers of a message and drops them. Node.js 20 lacks `ArrayBuffer.transfer`. */
let sink: MessagePort | undefined

/** Frees a buffer at once, and so empties all of its views. */
export function free(chunk: Uint8Array): void {
  if (sink === undefined) {
    sink = new MessageChannel().port1
    sink.close()
  }
  sink.postMessage(undefined, [chunk.buffer as ArrayBuffer])
}

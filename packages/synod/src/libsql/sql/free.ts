/** The compiler's library is that of Node.js 20, which cannot run `synod/libsql`. */
type Transferable = ArrayBuffer & { transfer(length: number): ArrayBuffer }

/** Frees a buffer at once, and so empties all of its views. */
export function free(chunk: Uint8Array): void {
  const buffer = chunk.buffer as Transferable
  buffer.transfer(0)
}

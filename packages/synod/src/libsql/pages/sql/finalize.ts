/**
 * Frees a statement that is no longer needed. Its bytecode can be many times as large as its text, but the garbage
 * collector sees only a small object, and would let hundreds of megabytes accumulate.
 *
 * Node.js 24.12 cannot close a statement. A long one then gets a buffer as its weight, which the garbage collector does
 * count, so that it runs sooner. The buffer is resizable, because such a one takes no memory until it is written to.
 *
 * @module
 */
import type { StatementSync } from 'node:sqlite'

/** A list of literals needs about half as much. */
const bytesPerCharacter = 64
/** A smaller buffer is not worth its system calls. */
const weightMin = 2 ** 15

/** The statement's connection must be open. */
export function finalize(statement: StatementSync & { close?(): void; weight?: ArrayBuffer }): void {
  if (statement.close !== undefined) return statement.close()

  // The compiler's library for Node.js 20 does not know the second argument.
  const bytes = bytesPerCharacter * statement.sourceSQL.length
  if (bytes >= weightMin) statement.weight = Reflect.construct(ArrayBuffer, [bytes, { maxByteLength: bytes }])
}

/** The same function, for the code of a thread. */
export const finalizeCode: string = `
  function finalize(statement) {
    if (statement.close !== undefined) return statement.close()

    const bytes = ${bytesPerCharacter} * statement.sourceSQL.length
    if (bytes >= ${weightMin}) statement.weight = new ArrayBuffer(bytes, { maxByteLength: bytes })
  }`

import { getSystemErrorMap } from 'node:util'

/** The `errno` of each error code, such as `ECONNRESET`. */
const numbers = new Map([...getSystemErrorMap()].map(([number, [code]]) => [code, number]))

/** An error with the fields that Node.js gives to a failed system call. `detail` follows the code in its message. */
export function systemError(syscall: string, code: string, detail = '', fields: object = {}): Error {
  // `ENOTFOUND` is Node.js's own name for a failed lookup. The system calls it `EAI_NONAME`.
  const errno = numbers.get(code === 'ENOTFOUND' ? 'EAI_NONAME' : code)
  return Object.assign(new Error(`${syscall} ${code}${detail}`), { errno, code, syscall }, fields)
}

import { join } from 'node:path'
import { Running, type Ended } from '../../packages/server/test/fixtures/processes.ts'

/** Runs `npm run campaign` with these arguments, for a test. */
export async function runCommand(args: readonly string[]): Promise<Ended> {
  const program = join(import.meta.dirname, 'main.ts')
  return new Running(process.execPath, ['-C', '@synod/source', program, ...args]).ended()
}

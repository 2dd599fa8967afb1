import { UsageError } from '../../base/exit.ts'
import { moduleOf } from '../../study/simulate/protocol-file.ts'

/** Loads the user's machine for `--machine FILE`: the module's export `machine`, or its default export. */
export async function loadMachine(file: string): Promise<object> {
  const exported = await moduleOf(file)
  const machine = exported['machine'] ?? exported['default']

  const isMachine = typeof machine === 'object' && machine !== null && ('open' in machine || 'apply' in machine)
  if (!isMachine) throw new UsageError(`--machine: ${file} must export the machine as \`machine\`, or as its default`)
  return machine
}

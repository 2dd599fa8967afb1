import { Subprocess } from '../../scripts/subprocess.ts'
import { containerPid } from './image.ts'

/** A container that runs in the background, below a supervisor such as bubblewrap. */
export class Supervised extends Subprocess {
  constructor([program = '', ...args]: readonly string[]) {
    super(program, args, { stdio: ['ignore', 'pipe', 'pipe'], waitTimeoutMs: 180_000 })
  }

  /** The container's main process. Throws if there is none. */
  get pid(): number {
    const { pid } = this.child
    const main = pid === undefined || !this.isRunning ? undefined : containerPid(pid)
    if (main === undefined) throw new Error(`the container is not running:\n${this.output}`)
    return main
  }

  /** Signals the container's main process, and returns the exit code. */
  async stop(signal: NodeJS.Signals | number = 'SIGTERM'): Promise<number | null> {
    if (this.isRunning) process.kill(this.pid, signal)
    const { code } = await this.ended()
    return code
  }

  override async kill(): Promise<void> {
    await this.stop('SIGKILL')
  }
}

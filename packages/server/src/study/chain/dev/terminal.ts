import { clearLine, createInterface, cursorTo } from 'node:readline'
import type { Interface } from 'node:readline'
import { printLine } from '../../../terminal/output.ts'

/** Reads the commands of `synod chain dev` while events are printed. The line being typed stays below the output. */
export class Terminal {
  private readonly lines: Interface
  /**
   * The lines of input. `readline` drops lines that arrive before anyone iterates over them, and commands are read only
   * once the nodes have started. So the constructor creates the iterator, which buffers the lines until then.
   */
  private readonly typed: AsyncIterable<string>
  private readonly isInteractive = process.stdin.isTTY && process.stdout.isTTY

  /** `interrupted` is called on Ctrl-C. */
  constructor(interrupted: () => void) {
    const output = this.isInteractive ? process.stdout : undefined
    this.lines = createInterface({ input: process.stdin, output, prompt: '> ' })

    const typed = this.lines[Symbol.asyncIterator]()
    this.typed = { [Symbol.asyncIterator]: () => typed }
    this.lines.on('SIGINT', interrupted)
  }

  /** Prints a line above the prompt: it erases what is being typed, and then draws it again below. */
  print(text: string): void {
    if (this.isInteractive) {
      clearLine(process.stdout, 0)
      cursorTo(process.stdout, 0)
    }
    printLine(text)
    const preserveCursor = true
    if (this.isInteractive) this.lines.prompt(preserveCursor)
  }

  /** Yields each command after the previous one has finished. Redirected input is echoed as if it had been typed. */
  async *commands(): AsyncGenerator<string> {
    for await (const line of this.typed) {
      if (!this.isInteractive) printLine(`> ${line}`)
      yield line
      if (this.isInteractive) this.lines.prompt()
    }
  }

  close(): void {
    this.lines.close()
  }
}

import type { CommandContext } from '../../machine/index.ts'

/** Reports a bug in the machine under test. */
export type Fault = (message: string, cause?: Error) => void

/** One of the two runs of a command. */
export interface Run {
  readonly context: CommandContext<unknown>
  /**
   * The run's _requests_ so far, which are its calls of the context's `effect`, `schedule`, `cancel` or `emit`. Each is
   * the method's name, followed by its arguments unless the request was refused.
   */
  readonly requests: readonly unknown[]
}

/** What the original context did with a request. The object is empty if the request was accepted. */
interface Outcome {
  readonly error?: unknown
}

/**
 * Splits a command's context into two, so that `simulateReplicas` can run the command twice and compare the results.
 *
 * The command must take effect only once. So the first run's calls go to the original context, and their results are
 * recorded. The second run is served from that record: its third random number, say, is the first run's third, and its
 * third request is refused if the first run's third was.
 */
export function repeatable(context: CommandContext<unknown>): readonly [first: Run, second: Run] {
  // The record, which both contexts share.
  const randomNumbers: number[] = []
  const outcomes: Outcome[] = []

  const createRun = (): Run => {
    const requests: unknown[] = []
    let drawCount = 0
    const random = (): number => {
      const position = drawCount++
      randomNumbers[position] ??= context.random()
      return randomNumbers[position]
    }

    /** Wraps one of the original context's request methods. */
    const recording = <Args extends unknown[]>(name: string, request: (...args: Args) => void) => {
      return (...args: Args): void => {
        const position = requests.length
        const outcome = outcomes[position] ?? outcomeOf(() => request(...args))
        outcomes[position] = outcome

        if ('error' in outcome) {
          requests.push([name])
          throw outcome.error
        }
        // A caller such as `forEach` passes more arguments than the method declares. The context ignores those, so they
        // are left out of the comparison.
        requests.push([name, ...args.slice(0, request.length)])
      }
    }

    // A spread would read `signer`, which may throw.
    const copy = Object.defineProperties({}, Object.getOwnPropertyDescriptors(context)) as CommandContext<unknown>
    const runContext = Object.assign(copy, {
      random,
      effect: recording('effect', context.effect),
      schedule: recording('schedule', context.schedule),
      cancel: recording('cancel', context.cancel),
      emit: recording('emit', context.emit),
    })
    return { context: runContext, requests }
  }

  return [createRun(), createRun()]
}

function outcomeOf(request: () => void): Outcome {
  try {
    request()
    return {}
  } catch (error) {
    return { error }
  }
}

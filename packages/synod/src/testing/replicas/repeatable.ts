import type { CommandContext } from '../../machine/index.ts'

/** Reports a bug in the machine under test. */
export type Fault = (message: string, cause?: Error) => void

/**
 * The contexts for two runs of one command, called the trial run and the real run. The two contexts behave alike, and
 * either may be used first. A _request_ is a call of a context's `effect`, `schedule`, `cancel` or `emit`.
 */
export interface Repeatable {
  readonly trial: CommandContext<unknown>
  /** The requests that were made through `trial`. Each is its name, followed by its arguments unless it was refused. */
  readonly trialRequests: readonly unknown[]
  readonly real: CommandContext<unknown>
  /** The requests that were made through `real`, in the same form. */
  readonly realRequests: readonly unknown[]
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
export function repeatable(context: CommandContext<unknown>): Repeatable {
  // The record, which both contexts share.
  const randomNumbers: number[] = []
  const outcomes: Outcome[] = []

  /** Returns a context that appends each of its requests to `requests`, as its name and arguments. */
  const contextWith = (requests: unknown[]): CommandContext<unknown> => {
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

    return {
      ...context,
      random,
      effect: recording('effect', context.effect),
      schedule: recording('schedule', context.schedule),
      cancel: recording('cancel', context.cancel),
      emit: recording('emit', context.emit),
    }
  }

  const trialRequests: unknown[] = []
  const realRequests: unknown[] = []
  return { trial: contextWith(trialRequests), trialRequests, real: contextWith(realRequests), realRequests }
}

function outcomeOf(request: () => void): Outcome {
  try {
    request()
    return {}
  } catch (error) {
    return { error }
  }
}

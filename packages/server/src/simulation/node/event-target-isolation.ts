import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { Delivery, userProcess } from './event-isolation.ts'
import { replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// If simulated processes share an `EventTarget`, each listener must run in the process that added it, and only while
// that process can run. So every listener that the test's code adds is wrapped in a `Delivery`, whose function
// `deliver` is registered in its place.
//
// `running.getStore()` returns the simulated process whose code is running, if any. `userProcess()` does the same, but
// only if that process runs the test's code, and not a cluster member.

/** `Original` is the type of a function with any arguments. */
type EventListener = Original | { handleEvent: Original }
type EventOptions = boolean | { readonly capture?: boolean } | null | undefined
/** Processes that run the same code may add the same function, so each process has its own delivery. */
type Deliveries = Map<Process | undefined, Delivery>

/** All deliveries: by target, then by listener, then by the key from `keyOf`, and finally by process. */
const registered = new WeakMap<object, WeakMap<EventListener, Map<string, Deliveries>>>()

/** An `EventTarget` tells two registrations of one listener apart by their type and their `capture` option. */
function keyOf(type: string, options: EventOptions): string {
  const capture = typeof options === 'object' ? options?.capture : options
  return `${type} ${capture === true}`
}

/** The deliveries for one listener on one target. Creates the missing levels of `registered` on the way. */
function deliveriesOf(target: object, listener: EventListener, key: string): Deliveries {
  const byListener = registered.get(target) ?? new WeakMap<EventListener, Map<string, Deliveries>>()
  registered.set(target, byListener)

  const byKey = byListener.get(listener) ?? new Map<string, Deliveries>()
  byListener.set(listener, byKey)

  const deliveries = byKey.get(key) ?? new Map<Process, Delivery>()
  byKey.set(key, deliveries)
  return deliveries
}

/**
 * Finds or creates the process's delivery for this listener. An `EventTarget` ignores a function that is added a second
 * time. For that to go on working, the second call must get the same delivery as the first.
 */
function deliveryOf(process: Process, target: object, key: string, listener: EventListener): Delivery {
  const deliveries = deliveriesOf(target, listener, key)
  const existing = deliveries.get(process)
  // A delivery is canceled when its process removes the listener, and then cannot be used again.
  if (existing?.isCanceled === false) return existing

  const delivery = new Delivery(
    process,
    typeof listener === 'function' ? listener : (event) => listener.handleEvent(event),
  )

  deliveries.set(process, delivery)
  return delivery
}

/** Patches `EventTarget`, and with it `AbortSignal`, so that listeners run in the process that added them. */
export function isolateEventTargets(): void {
  // The last argument of `replace` gets the original method, and returns the method that takes its place.
  replace(
    EventTarget.prototype,
    'addEventListener',
    (original) =>
      function (this: object, type: string, listener: EventListener, options: EventOptions) {
        const process = userProcess()
        const isFunctionOrObject = Object(listener) === listener
        const isWrapped = process !== undefined && isFunctionOrObject
        const added = isWrapped ? deliveryOf(process, this, keyOf(type, options), listener).deliver : listener
        original.call(this, type, added, options)
      },
  )

  replace(
    EventTarget.prototype,
    'removeEventListener',
    (original) =>
      function (this: object, type: string, listener: EventListener, options: EventOptions) {
        const deliveries = registered.get(this)?.get(listener)?.get(keyOf(type, options))
        const delivery = deliveries?.get(running.getStore())

        if (delivery === undefined) {
          // The caller has no wrapper of its own, so someone else must have added the listener, if anyone. An ordinary
          // `EventTarget` would remove it all the same. So remove the plain listener, and every process's wrapper.
          original.call(this, type, listener, options)
          for (const { deliver } of deliveries?.values() ?? []) original.call(this, type, deliver, options)
        } else {
          // Canceling also drops the events that still wait for the process to resume from a pause.
          delivery.isCanceled = true
          original.call(this, type, delivery.deliver, options)
        }
      },
  )
}

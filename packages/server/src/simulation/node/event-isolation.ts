import { AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { running } from '../os/process.ts'
import type { Handle, Process } from '../os/process.ts'
import { replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// Simulated processes may share an `EventEmitter` or an `EventTarget`, such as a test's fake of an external service.
// Left alone, a listener would run in whichever process emits the event, even if its own is paused or has crashed. So
// each listener on a shared object is wrapped in a `Delivery`, which runs it in the process that added it.

/**
 * The running process, if it is the scenario or one of its processes. Undefined outside the simulation, and in a
 * member: members share no objects, so their listeners are left alone.
 */
function userProcess(): Process | undefined {
  const process = running.getStore()
  return process?.runsUserCode === true ? process : undefined
}

/** Calls a listener in the process that added it. Create it in that process. */
class Delivery {
  /** Set when the process removes the listener, which then does not get the events that a pause has delayed. */
  isCanceled = false
  /**
   * What is registered in place of the listener. It waits while the process is paused, and does nothing after its end.
   */
  readonly deliver: Original

  constructor(process: Process, listener: Original) {
    const scope = new AsyncResource('SimulatedListener')
    const isCanceled = (): boolean => this.isCanceled

    this.deliver = function (...values) {
      const call = (): unknown => listener.apply(this, values)
      if (!process.canRun) {
        const callUnlessCanceled = (): unknown => isCanceled() || call()
        process.enter(callUnlessCanceled, scope)
        return undefined
      }
      if (running.getStore() === process) return call()

      try {
        return scope.runInAsyncScope(call)
      } catch (error) {
        // `process.exit` throws to unwind the stack of its own process, which ends here.
        if (process.isAlive) throw error
        return undefined
      }
    }
  }
}

/**
 * A listener, or a wrapper whose `listener` is the original. Node.js's `once` passes such a wrapper to `on`, and
 * `removeListener` finds it by that field.
 */
type Listener = Original & { listener?: Original }

/** A process's listener on a shared emitter. */
interface Subscription extends Handle {
  readonly process: Process
  readonly event: string
  readonly wrapper: Listener
  cancel(): void
}

/** The process that created each emitter. Most emitters are private to it, such as its streams. */
const creators = new WeakMap<object, Process>()
/** Only shared emitters have an entry. */
const subscriptions = new WeakMap<object, Set<Subscription>>()
/** The listeners that `subscribe` has created, which must not be wrapped again. */
const wrappers = new WeakSet<object>()

/** Wraps a listener only if its emitter is shared: if another process has created it, or emits its events. */
export function isolateEmitters(): void {
  const { prototype } = EventEmitter
  replace(
    EventEmitter,
    'init',
    (original) =>
      function (this: EventEmitter, options: unknown) {
        const process = userProcess()
        if (process !== undefined) creators.set(this, process)
        original.call(this, options)
      },
  )

  for (const name of ['on', 'addListener', 'prependListener']) {
    replace(
      prototype,
      name,
      (original) =>
        function (this: EventEmitter, event: string, listener: Listener) {
          const process = userProcess()
          const isShared = process !== undefined && (creators.get(this) !== process || subscriptions.has(this))
          return original.call(this, event, isShared ? subscribe(process, this, event, listener) : listener)
        },
    )
  }

  for (const name of ['off', 'removeListener']) {
    replace(
      prototype,
      name,
      (original) =>
        function (this: EventEmitter, event: string, listener: Listener) {
          // Processes that run the same code may have added the same function.
          const subscription = [...(subscriptions.get(this) ?? [])].findLast(
            (candidate) =>
              candidate.process === running.getStore() &&
              candidate.event === event &&
              candidate.wrapper.listener === listener,
          )
          subscription?.cancel()
          return original.call(this, event, subscription?.wrapper ?? listener)
        },
    )
  }

  replace(
    prototype,
    'emit',
    (original) =>
      function (this: EventEmitter, ...values: unknown[]) {
        const creator = creators.get(this)
        if (creator !== undefined) {
          const isFromAnotherProcess = (userProcess() ?? creator) !== creator
          if (isFromAnotherProcess) share(creator, this, values[0] as string)
        }
        return original.apply(this, values)
      },
  )
}

/**
 * Wraps the listeners that the emitter's creator has added for this event. Another process is emitting it, so the
 * emitter is not private after all: a fake may have created it for its caller.
 */
function share(creator: Process, emitter: EventEmitter, event: string): void {
  // Edit Node.js's table of listeners in place. Removing and adding the listeners would emit events of its own.
  const events = Reflect.get(emitter, '_events') as Record<string, Listener | Listener[] | undefined>
  const listeners = events[event]
  if (listeners === undefined || [listeners].flat().every((listener) => wrappers.has(listener))) return

  const wrap = (listener: Listener): Listener => running.run(creator, subscribe, creator, emitter, event, listener)
  if (Array.isArray(listeners)) Object.assign(listeners, listeners.map(wrap))
  else events[event] = wrap(listeners)
}

/** Returns a wrapper to register in place of the listener. It is removed when the process ends. */
function subscribe(process: Process, emitter: EventEmitter, event: string, listener: Listener): Listener {
  if (typeof listener !== 'function' || wrappers.has(listener)) return listener

  const isOnce = listener.listener !== undefined
  const emitterSubscriptions = subscriptions.get(emitter) ?? new Set()
  const remove = (): unknown => EventEmitter.prototype.removeListener.call(emitter, event, wrapper)

  const delivery = new Delivery(process, function (...values) {
    if (isOnce) subscription.cancel()
    return listener.apply(this, values)
  })
  const wrapper: Listener = function (...values) {
    if (isOnce) remove()
    return delivery.deliver.apply(this, values)
  }
  wrapper.listener = listener.listener ?? listener

  const subscription: Subscription = {
    process,
    event,
    wrapper,
    description: 'a listener on a shared emitter',
    // An emitter that another process has created stands for a connection, which keeps this process running. One from
    // outside the simulation, such as `process.stdout`, does not.
    hasRef: () => (creators.get(emitter) ?? process) !== process && emitter.rawListeners(event).includes(wrapper),
    cancel() {
      delivery.isCanceled = true
      emitterSubscriptions.delete(subscription)
      process.handles.delete(subscription)
    },
    abandon() {
      subscription.cancel()
      remove()
    },
  }

  wrappers.add(wrapper)
  subscriptions.set(emitter, emitterSubscriptions.add(subscription))
  process.handles.add(subscription)
  return wrapper
}

type EventListener = Original | { handleEvent: Original }
type EventOptions = boolean | { readonly capture?: boolean } | null | undefined
type Deliveries = Map<Process | undefined, Delivery>

/** By target, listener, and type of event. Processes that run the same code may add the same function. */
const registered = new WeakMap<object, WeakMap<EventListener, Map<string, Deliveries>>>()

/** An `EventTarget` tells two registrations of one listener apart by their type and their `capture` option. */
function keyOf(type: string, options: EventOptions): string {
  const capture = typeof options === 'object' ? options?.capture : options
  return `${type} ${capture === true}`
}

/** The process's delivery for this listener. Adding a listener twice must register the same function, so it is kept. */
function deliveryOf(process: Process, target: object, key: string, listener: EventListener): Delivery {
  const listeners = registered.get(target) ?? new WeakMap<EventListener, Map<string, Deliveries>>()
  const types = listeners.get(listener) ?? new Map<string, Deliveries>()
  const deliveries = types.get(key) ?? new Map<Process, Delivery>()
  const existing = deliveries.get(process)
  if (existing?.isCanceled === false) return existing

  const delivery = new Delivery(
    process,
    typeof listener === 'function' ? listener : (event) => listener.handleEvent(event),
  )

  deliveries.set(process, delivery)
  types.set(key, deliveries)
  listeners.set(listener, types)
  registered.set(target, listeners)
  return delivery
}

/**
 * Wraps every listener that the scenario or one of its processes adds to an `EventTarget`, such as an `AbortSignal`.
 */
export function isolateEventTargets(): void {
  replace(
    EventTarget.prototype,
    'addEventListener',
    (original) =>
      function (this: object, type: string, listener: EventListener, options: EventOptions) {
        const process = userProcess()
        const isWrapped = process !== undefined && Object(listener) === listener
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
          // The caller has not added this listener itself, so it is removed for every process that has.
          original.call(this, type, listener, options)
          for (const { deliver } of deliveries?.values() ?? []) original.call(this, type, deliver, options)
        } else {
          delivery.isCanceled = true
          original.call(this, type, delivery.deliver, options)
        }
      },
  )
}

// Polyfills for the standard library features of Node 22 that Node 20 lacks.
Promise.withResolvers ??= function withResolvers() {
  let resolvers;
  const promise = new this((resolve, reject) => (resolvers = { resolve, reject }));
  return { promise, ...resolvers };
};

Map.groupBy ??= function groupBy(items, keyOf) {
  const groups = new Map();
  let index = 0;
  for (const item of items) {
    const key = keyOf(item, index++);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
};

Object.groupBy ??= function groupBy(items, keyOf) {
  return Object.assign(Object.create(null), Object.fromEntries(Map.groupBy(items, keyOf)));
};

/**
 * On Node 20, a timeout in `AbortSignal.any` never fires once it has been garbage collected. A listener keeps it
 * alive. Only the command calls this, because the SDK must not replace functions in a user's process.
 */
exports.keepTimeouts = function keepTimeouts() {
  const any = AbortSignal.any.bind(AbortSignal);
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  const timeouts = new WeakSet();
  const keep = () => undefined;
  AbortSignal.timeout = (ms) => {
    const signal = timeout(ms);
    timeouts.add(signal);
    return signal;
  };
  AbortSignal.any = (signals) => {
    for (const signal of signals)
      if (timeouts.has(signal)) signal.addEventListener('abort', keep, { once: true });
    return any(signals);
  };
};

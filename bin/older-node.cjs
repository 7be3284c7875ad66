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

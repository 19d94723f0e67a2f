package adapter;

import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;
import org.objenesis.ObjenesisHelper;

/** Objects of Kafka's classes that are never constructed, and send all calls to a handler. */
class Proxies {
    interface Handler {
        Object call(Method method, Object[] args) throws Exception;
    }

    private static final Map<Class<?>, Class<?>> CLASSES = new ConcurrentHashMap<>();

    static <T> T of(Class<T> type, Handler handler) {
        Class<?> subclass = CLASSES.computeIfAbsent(type, Proxies::subclass);
        Proxy proxy = (Proxy) ObjenesisHelper.newInstance(subclass);
        proxy.setHandler((self, method, original, args) ->
            method.getName().equals("toString") ? type.getName() : handler.call(method, args));
        return type.cast(proxy);
    }

    /** Each call goes to a fresh object, because tests poll the one that they got first. */
    static <T> T live(Class<T> type, Callable<T> fresh) {
        return of(type, (method, args) -> method.invoke(fresh.call(), args));
    }

    private static Class<?> subclass(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) {
            factory.setInterfaces(new Class<?>[] {type});
        } else {
            factory.setSuperclass(type);
        }
        factory.setFilter(method -> method.getDeclaringClass() != Object.class);
        return factory.createClass();
    }
}

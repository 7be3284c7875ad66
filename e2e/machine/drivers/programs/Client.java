// HikariCP with either JDBC driver. See ../drivers.ts.
import com.zaxxer.hikari.HikariDataSource;
import java.io.File;
import java.net.URI;
import java.sql.SQLException;

public class Client {
  public static void main(String[] args) {
    var url = URI.create(System.getenv("DATABASE_URL"));
    var pool = new HikariDataSource();
    pool.setJdbcUrl("jdbc:" + args[0] + "://" + url.getHost() + ":" + url.getPort() + url.getPath());
    pool.setUsername(url.getUserInfo().split(":")[0]);
    pool.setPassword(url.getUserInfo().split(":")[1]);
    int workers = Integer.parseInt(System.getenv("WORKERS"));
    for (int worker = 0; worker < workers; worker++) {
      int first = worker;
      new Thread(() -> work(pool, first, workers)).start();
    }
  }

  static void work(HikariDataSource pool, int first, int workers) {
    long pause = (long) (1e9 * Double.parseDouble(System.getenv("PAUSE")));
    for (int n = first; !new File(System.getenv("STOP")).exists(); n += workers) {
      long due = System.nanoTime() + pause;
      try (var db = pool.getConnection(); var insert = db.prepareStatement("INSERT INTO work (client, n, half) VALUES (?, ?, ?)")) {
        db.setAutoCommit(false);
        for (int half = 1; half <= 2; half++) {
          insert.setString(1, System.getenv("CLIENT"));
          insert.setInt(2, n);
          insert.setInt(3, half);
          insert.executeUpdate();
        }
        db.commit();
        System.out.println(n + " ok");
      } catch (SQLException error) {
        System.out.println(n + " error " + error.getErrorCode() + " " + error.getMessage().lines().findFirst().orElse(""));
      }
      java.util.concurrent.locks.LockSupport.parkNanos(due - System.nanoTime());
    }
  }
}

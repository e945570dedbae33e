package trial;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.annotation.*;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.*;

/** With --waits=true, the listener waits for each send. With --dead-letters=true, what fails ten times is kept. */
@SpringBootApplication
public class App {
    @Autowired KafkaTemplate<String, String> template;
    @Value("${waits:false}") boolean waits;

    @KafkaListener(topics = "in", groupId = "app")
    void forward(ConsumerRecord<String, String> record) {
        var sent = template.send("out", record.key(), record.value());
        if (waits) sent.join();
    }

    @Bean
    @ConditionalOnProperty("dead-letters")
    static DefaultErrorHandler errorHandler(KafkaTemplate<?, ?> template) {
        return new DefaultErrorHandler(new DeadLetterPublishingRecoverer(template));
    }

    public static void main(String[] args) {
        SpringApplication.run(App.class, args);
    }
}
